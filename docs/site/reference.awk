# Doxygen reads the headers through this:
#
#   awk -f docs/site/reference.awk HEADER
#
# - The comment at the head of NAME.hpp becomes the description of the file and of the class NAME; its first sentence, the
#   short one in lists.
# - The comment behind an enumerator becomes its description.
# - In object_calls.hpp, each function of a group gets the comment of the group.
# - What a program does not use is left out: the functions below, and of crdt/object.hpp all but its macros.
FNR == 1 {
    file = FILENAME
    sub(/.*\//, "", file)
    name = file
    sub(/\.hpp$/, "", name)
    head = 1
}
head && !/^\/\// { head = 0 }
head {
    line = substr($0, 4)
    text = text line "\n"
    if (!brief_ends && line !~ /^type: /) {
        sub(/^[^ ]+( [^ ]+)?: /, "", line)
        brief = brief " " line
        brief_ends = line ~ /[.:]$/ || line == ""
        if (match(brief, /[.;:] /)) {
            brief = substr(brief, 1, RSTART - 1)
            brief_ends = 1
        }
    }
}
/^namespace dunlin::sim [{]/ { scope = "sim::" }
$0 ~ "^(template <.*> )?(class|struct) " name " .*[{]" { described = 1 }
/^ +[a-z_]+( = [0-9]+)?, +\/\/ / { sub(/\/\/ /, "///< ") }

/^\/\/\/ / { sub(/<ranges>/, "`&`") }

# Where a class inherits from a template, Doxygen gives the comment of a group only to its first function.
name == "object_calls" {
    if (/^    \/\/\/@[{}]/) { in_group = /[{]/; shared = ""; functions = 0 }
    else if (in_group && /^    \/\/\/ /) shared = shared $0 "\n"
    else if (in_group && /^    template / && functions++) printf "%s", shared
}

name == "object" && /^namespace/ { print "/// \\cond" }
/^template <class T> type_ops const& [a-z_]+<T>::of\(\)/ ||
/^[^ \/].* (typed_page|offset_in)\(|^    static Report report_in\(/ ||
/^ *static type_ops const& of\(\)|^ *[^ ].* const& body\(\) const|^template <> struct boost|^inline .* fields_of<sim/ ||
/^[^ \/].* (next_change|as_refs|index_value_in|throw_not_found|object_json|node_of|net_category|make_error_code)\(/ ||
/^    (object_type\* held_type|call_start<receipt> spending|template .* (void order_by|void where|Result changed))\(/ ||
/^    using group::/ {
    match($0, /^ */)
    end = "^" substr($0, 1, RLENGTH) "}"
    one_line = /[;}]$/
    if (/=$|^    using /) end = ";$"
    hidden = 1
    print "/// \\cond"
}
{ print }
hidden && (one_line || $0 ~ end) { print "/// \\endcond"; hidden = 0 }

function describe(what) { printf "/** \\%s\n\\brief%s\n\\verbatim\n%s\\endverbatim */\n", what, brief, text }
END {
    if (name == "object") print "/// \\endcond"
    describe("file " file)
    if (described) describe("class dunlin::" scope name)
}
