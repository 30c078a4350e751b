# The programs of docs/guides/recipes: each ends with status 0 and prints what its page shows.
foreach(name rate_limit sessions feature_flags run_once bank)
  dunlin_prints(extended recipe_${name} ${PROJECT_BINARY_DIR}/snippets/${name}.out ${name})
endforeach()
dunlin_test(extended recipe_leaderboard leaderboard 5000) # it prints times: only its status is checked
# Two processes of one program, each with its own file.
dunlin_test(extended recipe_todo bash ${PROJECT_SOURCE_DIR}/tests/prints.sh ${PROJECT_BINARY_DIR}/snippets/todo.out
  bash ${PROJECT_SOURCE_DIR}/examples/todo.sh $<TARGET_FILE:todo>)
# Programs that serve HTTP: the commands on their pages must print the output that the pages show.
foreach(name chat web_service)
  dunlin_test(extended recipe_${name} bash ${PROJECT_SOURCE_DIR}/tests/gateway/page.sh $<TARGET_FILE:${name}>
    ${PROJECT_SOURCE_DIR}/docs/guides/recipes/${name}.md)
endforeach()
foreach(name chat note web_service)
  target_link_libraries(${name} PRIVATE dunlin_gateway)
endforeach()
