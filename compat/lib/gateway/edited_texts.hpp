#include <dunlin/lib/gateway/shown_text.hpp>
