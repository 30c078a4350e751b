"""Wording: puts the errors and alarms of the C++ library into the words of Python."""

import re

STOPPED = "the node was stopped; call start() to use it again, and open its objects anew"

PHRASES = {
    # General texts. They add nothing to the sentence before them.
    ": this call is not allowed here, and has changed nothing": "",
    ": this struct cannot be used as it is declared": "",
    # Advice that differs in Python.
    "the node was stopped; create a new one": STOPPED,
    "co_await node.ready() and try again": "wait with node.ready() or await node.aready(), and try again",
    "co_await node.start() first": "call node.start() first",
    "keep a key<T> instead of a ref": "keep keys instead of objects",
    "and get new refs from there": "and open its objects anew",
    "or keep them in a latest<std::string>": "or keep them in a field of the type bytes",
    "or keep other bytes in a latest<std::string>": "or keep other bytes in a field of the type bytes",
    "call own() without a deadline": "call own() without a timeout",
    "two structs of this program": "two classes of this program",
    "or use DUNLIN_OBJECT_AS": "or give it another name, as in class Page(dunlin.Object, name=...)",
    "with dunlin::sharded_in": "with sharded=",
    "drop_options().copies_left(0)": "copies_left=0",
    "drop_options().everywhere()": "everywhere=True",
    "this struct cannot be used": "this class cannot be used",
    "name FILE by options.key_file or": "pass it as key_file, or set",
    "use a dunlin::counter, or give the struct a dunlin::transactional member": "use a dunlin.Counter, or make the class transactional",
    # Advice that Python cannot follow.
    ", or keep it in a dunlin::snapshot<T> to read its old values": "",
    ", or raise shard_options::visits": "",
    "; on_alarm receives all of them": "",
}
"""Each is replaced in this order. tests/python/test_messages.py compares them with the texts of the library."""

_OPTION = re.compile(r"(?<![^ (])options\.(?=[a-z_]+(?:$|[ )]))")
_TOO_LONG = re.compile(r"(?<![^ (])'([^']{40})[^']{473,}'")  # no key or name has more than 512 bytes


def in_python(text: str) -> str:
    for phrase, replacement in PHRASES.items():
        text = text.replace(phrase, replacement)
    return _TOO_LONG.sub(r"'\1...'", _OPTION.sub("option ", text))
