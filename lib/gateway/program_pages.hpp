// Program pages: converts requests and answers to and from the forms that the program sees (own_page.hpp).
#pragma once
#include "own_page.hpp"
#include "pages.hpp"

namespace dunlin::web {

gateway_request for_program(request const& q);

page program_page(std::string path, std::function<void(gateway_page&)> write);
page program_page(std::string path, std::function<awaitable<void>(gateway_request const&, gateway_page&)> answer,
                  bool for_all);

} // namespace dunlin::web
