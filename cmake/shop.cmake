# The example of docs/tutorials/shop.md, and its test with three processes that fail.
dunlin_program(shop examples/shop/shop.cpp)
target_link_libraries(shop PRIVATE dunlin_gateway OpenSSL::Crypto)
add_dependencies(extended shop)

dunlin_test(long_processes shop_with_faults python3 -B ${PROJECT_SOURCE_DIR}/tests/shop/shop_test.py $<TARGET_FILE:shop>)
set_tests_properties(shop_with_faults PROPERTIES RUN_SERIAL ON) # it depends on timing

dunlin_test(long_processes operating_the_shop python3 -B ${PROJECT_SOURCE_DIR}/tests/shop/operating_test.py $<TARGET_FILE:shop>
  $<TARGET_FILE:dunlin>)
dunlin_test(long_processes deploy_files bash ${PROJECT_SOURCE_DIR}/tests/shop/deploy.sh $<TARGET_FILE:dunlin>)
dunlin_test(long_processes deploy_on_a_control_plane bash ${PROJECT_SOURCE_DIR}/tests/shop/control_plane.sh)
dunlin_test(long_processes deploy_alerts python3 -B ${PROJECT_SOURCE_DIR}/tests/shop/alerts_test.py $<TARGET_FILE:dunlin>)
set_tests_properties(deploy_files deploy_on_a_control_plane deploy_alerts PROPERTIES SKIP_RETURN_CODE 77)
