# The example of docs/shop.md, and its test with three processes that fail.
dunlin_program(shop examples/shop/shop.cpp)
target_link_libraries(shop PRIVATE dunlin_gateway OpenSSL::Crypto)
add_dependencies(quick shop)

dunlin_test(long shop_with_faults python3 -B ${PROJECT_SOURCE_DIR}/tests/shop/shop_test.py $<TARGET_FILE:shop>)
set_tests_properties(shop_with_faults PROPERTIES RUN_SERIAL ON) # it depends on timing
add_dependencies(long shop)
