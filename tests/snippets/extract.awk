# Takes the C++ blocks out of pages, so that the tests compile and run what the pages show.
#
#   awk -v out=FOLDER -v wrappers=FOLDER -f extract.awk README.md docs/*.md
#
# The line before a block says what it is; a ```cpp block without such a line is an error:
#   <!-- run: NAME -->            a whole program; all of a page are one, see programs.cpp   out/PAGE.cpp
#   <!-- fragment: WRAPPER -->    stands where wrappers/WRAPPER.cpp says //@fragment  out/PAGE_LINE.cpp
#                                 or, if it ends with //@examples, in a function EXAMPLE(line_N) after it, all of
#                                 a page in one program                               out/PAGE_WRAPPER.cpp
#   <!-- output: NAME -->         any block: what the program NAME prints            out/NAME.out
#   <!-- part: FILE -->           these lines stand in FILE, one after the other      nothing; FILE is noted in out/parts.txt
# out/programs.txt has a line "PAGE NAME" for each whole program. Errors go to out/errors.txt, one a line.
function fail(text) { print FILENAME ":" FNR ": " text > (out "/errors.txt") }
function page_name(s) { s = FILENAME; sub(/.*\//, "", s); sub(/\.md$/, "", s); gsub(/[^A-Za-z0-9]/, "_", s); return tolower(s) }

function is_new(name) {
    if (name in seen) fail("a second snippet named " name)
    return !(name in seen) && (seen[name] = 1)
}

# The program stands in a namespace, and its includes before that.
function begin_program(name) {
    if (!is_new(name)) return
    print page_name(), name > (out "/programs.txt")
    target = out "/" page_name() ".cpp"
    printf "%s", target in shared ? text_of(target) : text_of(wrappers "/programs.cpp") > target
    shared[target] = 1
    program = name
    in_namespace = in_main = 0
}

function put_program_line(line) {
    if (!in_namespace && line !~ /^(#include .*)?$/) {
        printf "namespace %s {\n#line %d \"%s\"\n", program, FNR, FILENAME > target
        in_namespace = 1
    } else if (in_namespace && line ~ /^#include/) fail("includes stand first in a program")
    if (line ~ /^int main\(/) in_main = 1
    if (in_main && line ~ /^}|}$/ && (line ~ /^}/ || line ~ /^int main/)) {
        sub(/}$/, "return 0; }", line) # only the real main() may leave it out
        in_main = 0
    }
    print line > target
}
function end_program() {
    printf "}\nPROGRAM(%s)\n", program > target
    program = ""
}

function text_of(path,   line, text) {
    while ((getline line < path) > 0) text = text line "\n"
    close(path)
    return text
}

function begin_fragment(wrapper,   text, at) {
    text = text_of(wrappers "/" wrapper ".cpp")
    if (at = index(text, "//@examples\n")) {
        target = out "/" page_name() "_" wrapper ".cpp"
        text = target in shared ? text_of(target) : substr(text, 1, at - 1)
        shared[target] = 1
        printf "%s\nEXAMPLE(line_%d) {\n", text, FNR > target
        rest = "    co_return;\n}\n"
        return
    }
    if (!is_new(page_name() "_" FNR)) return
    target = out "/" page_name() "_" FNR ".cpp"
    at = match(text, /[^\n]*\/\/@fragment[^\n]*\n/)
    if (!at) fail("no wrapper tests/snippets/" wrapper ".cpp with a line //@fragment or //@examples")
    printf "%s", substr(text, 1, at - 1) > target
    rest = substr(text, at + RLENGTH)
}

# `whole` is the text of the file, `shown` that of the block so far. Both begin with a newline: only whole lines are equal.
function begin_part(file,   line) {
    whole = shown = "\n"
    while ((getline line < file) > 0) whole = whole line "\n"
    close(file)
    print file > (out "/parts.txt")
}
function end_part() { if (shown == "\n" || !index(whole, shown)) fail("this block does not stand in " part) }

FNR == 1 {
    if (inside) print last ": a block is not closed" > (out "/errors.txt")
    inside = 0; kind = ""; part = ""
    last = FILENAME
}
!inside && /^[ ]*```/ {
    inside = 1; target = ""; rest = ""
    cpp = /^[ ]*```(cpp|c\+\+|C\+\+|cc)/
    if (kind == "run") begin_program(word)
    else if (kind == "fragment") begin_fragment(word)
    else if (kind == "part") { part = word; begin_part(part) }
    else if (kind == "output") { target = out "/" word ".out"; printf "" > target }
    else if (cpp) fail("a C++ block without <!-- run: NAME --> or <!-- fragment: WRAPPER --> before it")
    if (target ~ /\.cpp$/) printf "#line %d \"%s\"\n", FNR + 1, FILENAME > target
    if ((kind == "run" || kind == "fragment") && !cpp) fail("marked as a snippet, but no C++ block")
    kind = ""
    next
}
inside && /^[ ]*```[ ]*$/ {
    inside = 0
    if (part != "") end_part()
    if (program != "") end_program()
    part = ""
    if (rest != "") printf "%s", rest > target
    if (target != "") close(target)
    next
}
inside && part != "" { shown = shown $0 "\n"; next }
inside && program != "" { put_program_line($0); next }
inside { if (target != "") print > target; next }
/^[ ]*<!-- (run|fragment|output): [a-z0-9_]+ -->[ ]*$/ || /^[ ]*<!-- part: [A-Za-z0-9_.\/]+ -->[ ]*$/ {
    kind = $2; sub(/:/, "", kind); word = $3
    next
}
/[^ ]/ {
    if (kind != "") fail("a marker with no block after it")
    kind = ""
}
END { if (inside) print last ": a block is not closed" > (out "/errors.txt") }
