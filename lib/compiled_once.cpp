#define DUNLIN_INSTANCE template
#include "compiled_once.hpp"
