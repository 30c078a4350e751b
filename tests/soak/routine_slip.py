"""A script without a file that names the sharded space of a routine wrongly. It prints the error that it gets."""

import sys

import dunlin


class Sheet(dunlin.Object, name="sheet"):
    ids: dunlin.List[str]


with dunlin.Node() as node:
    slips = {
        "kind": lambda: node.space("sheets").open(Sheet, "sheet0"),
        "count": lambda: node.sharded("sheets", shards=5).open(Sheet, "sheet0"),
        "name": lambda: node.sharded("sheeets", shards=4).open(Sheet, "sheet0"),
    }
    try:
        slips[sys.argv[1]]()
    except dunlin.Error as error:
        print(error)
