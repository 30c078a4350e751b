"""`dunlin classes` writes the classes for a database, and `dunlin import` fills them without an option."""

import ast
import contextlib
import importlib.util
import inspect
import itertools
import json
import pickle
import random
import sqlite3
import subprocess
import sys
import unicodedata
import warnings
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Annotated
from uuid import UUID

import dunlin
import pytest
from conftest import PROGRAMS, eventually
from dunlin import Key, Ref, field


def tool(*words, status=0):
    done = subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == status, done.stderr
    return done.stdout if words[0] == "classes" and not status else done.stderr


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def in_sqlite(value):
    """As the usual drivers store it."""
    return str(value).removesuffix("+00:00") if isinstance(value, date | time | Decimal | UUID) else value


def database(schema, rows=None):
    with contextlib.closing(sqlite3.connect("old.db")) as made:
        made.executescript(schema)
        for table, some in (rows or {}).items():
            made.executemany(f"INSERT INTO {quoted(table)} VALUES ({','.join('?' * len(some[0]))})", [list(map(in_sqlite, row)) for row in some])
        made.commit()
    return "old.db"


@pytest.fixture
def node():
    with dunlin.Node(data="d") as started:
        yield started


@pytest.fixture
def move_in(node, monkeypatch):
    """Returns the module, with its `text`, and with what the import has `said`."""

    def run(path):
        text = tool("classes", path)
        Path("moved.py").write_text(text)
        spec = importlib.util.spec_from_file_location("moved", "moved.py")
        module = importlib.util.module_from_spec(spec)
        monkeypatch.setitem(sys.modules, "moved", module)
        with warnings.catch_warnings(action="error"):
            spec.loader.exec_module(module)
            for one in module.CLASSES:
                node.declare(one)
        module.text, module.said = text, tool("import", "d", path)
        return module

    return run


def exactly(value):
    """So 1 differs from 1.0 and from True."""
    value = value._dunlin_key() if isinstance(value, Ref) else dunlin.plain(value)
    return type(value), value


def cells(node, cls):
    """In the order of the columns, without the sets."""
    names = list(inspect.get_annotations(cls))
    rows = ([getattr(one, name) for name in names] for one in node.all(cls).objects())
    return sorted(([exactly(cell) for cell in row if not isinstance(cell, dunlin.Set)] for row in rows), key=repr)


def assert_rows(node, cls, rows):
    assert cells(node, cls) == sorted(([exactly(cell) for cell in row] for row in rows), key=repr)


def links(node, cls, name):
    return {(dunlin.key(one), str(other)) for one in node.all(cls).objects() for other in getattr(one, name)}


def as_keys(pairs):
    return {(str(one), str(other)) for one, other in pairs}


def test_a_store_in_the_style_of_chinook(node, move_in):
    draw = random.Random(1)
    rows = {
        "Artist": [(n, draw.choice([None, "", "AC/DC", "Mötley 🐦", "007"])) for n in range(1, 30)],
        "Album": [(n, f"Album {n}", draw.randrange(1, 29)) for n in range(1, 60)],
        "Track": [(n, draw.choice([None, 1, 59]), draw.randrange(10**10), Decimal(draw.randrange(3000)).scaleb(-2)) for n in range(1, 700)],
        "Playlist": [(1, "Music"), (2, "Empty")],
        "PlaylistTrack": [(1, n) for n in range(1, 700, 2)],
        "Employee": [(n, n % 600 + 1 if n > 1 else None, datetime(1947, 9, 19, n % 24, tzinfo=UTC)) for n in range(1, 601)],
    }
    schema = """
        CREATE TABLE [Artist] ([ArtistId] INTEGER NOT NULL, [Name] NVARCHAR(120), CONSTRAINT [PK] PRIMARY KEY ([ArtistId]));
        CREATE TABLE Album (AlbumId INTEGER PRIMARY KEY, Title NVARCHAR(160) NOT NULL, ArtistId INTEGER NOT NULL,
            FOREIGN KEY (ArtistId) REFERENCES Artist (ArtistId) ON DELETE NO ACTION);
        CREATE TABLE Track (TrackId INTEGER PRIMARY KEY, AlbumId INTEGER REFERENCES album, Bytes INTEGER, UnitPrice NUMERIC(10,2) NOT NULL);
        CREATE TABLE Playlist (PlaylistId INTEGER PRIMARY KEY, Name NVARCHAR(120));
        CREATE TABLE PlaylistTrack (PlaylistId INTEGER NOT NULL REFERENCES Playlist, TrackId INTEGER NOT NULL REFERENCES Track,
            PRIMARY KEY (PlaylistId, TrackId));
        CREATE TABLE Employee (EmployeeId INTEGER PRIMARY KEY, ReportsTo INTEGER REFERENCES Employee, BirthDate DATETIME);
        CREATE INDEX by_title ON Album (Title)"""
    moved = move_in(database(schema, rows))
    assert links(node, moved.Playlist, "tracks") == as_keys(rows.pop("PlaylistTrack"))
    for table, expected in rows.items():
        assert_rows(node, getattr(moved, table), expected)
    assert "read as UTC" in moved.said
    assert "title: dunlin.Indexed[str] = dunlin.field(required=True, max_length=160)" in moved.text
    with pytest.raises(dunlin.Protected):
        node.erase(node.get(moved.Album, 1))
    node.erase(node.get(moved.Artist, 29))


def test_orders_in_the_style_of_northwind(node, move_in):
    rows = {
        "Customers": [("ALFKI", "Alfreds", b"\xff\0"), ("a,b", "Comma", b""), ("a", "Plain", None), ("Val2 ", "Space", None)],
        "Orders": [(10248, "ALFKI", date(1, 1, 1), 32.38), (10249, "Val2 ", date(9999, 12, 31), 0.1 + 0.2), (10250, None, None, 0.0)],
        "Order Details": [(10248, 11, 12, True), (10248, 42, 10, False), (10249, 11, 1, False)],
        "Prices": [("a,b", "c", 1), ("a", "b,c", 2), ("a", "b%2Cc", 3)],
    }
    schema = """
        CREATE TABLE Customers (CustomerID TEXT PRIMARY KEY, CompanyName TEXT UNIQUE COLLATE NOCASE, Picture BLOB);
        CREATE TABLE Orders (OrderID INTEGER PRIMARY KEY AUTOINCREMENT, CustomerID TEXT REFERENCES Customers ON DELETE SET NULL,
            OrderDate DATE, Freight REAL DEFAULT 0);
        CREATE TABLE [Order Details] (OrderID INTEGER NOT NULL REFERENCES Orders ON DELETE CASCADE, ProductID INTEGER NOT NULL,
            Quantity SMALLINT NOT NULL DEFAULT (1), Gift BOOLEAN NOT NULL DEFAULT FALSE, PRIMARY KEY (OrderID, ProductID), CHECK (Quantity > 0));
        CREATE TABLE Prices (Customer TEXT, List TEXT, Level INT, PRIMARY KEY (Customer, List)) WITHOUT ROWID;
        CREATE VIEW [Big Orders] AS SELECT * FROM Orders"""
    moved = move_in(database(schema, rows))
    for table, expected in rows.items():
        assert_rows(node, getattr(moved, table.replace(" ", "")), expected)
    assert node.get(moved.OrderDetails, "10248,42").quantity == 10
    assert 'Left out: the view "Big Orders"' in moved.text
    assert "CHECK" in moved.text
    assert node.create(moved.OrderDetails, order=10250, product_id=1).quantity == 1
    with pytest.raises(dunlin.Taken):
        node.create(moved.OrderDetails, order=10248, product_id=11)
    with pytest.raises(dunlin.Taken):
        node.create(moved.Customers, company_name="ALFREDS")
    node.erase(node.get(moved.Customers, "ALFKI"))
    node.erase(node.get(moved.Orders, 10249))
    eventually(lambda: node.get(moved.Orders, 10248).customer is None and node.all(moved.OrderDetails).count() == 3)


def test_rentals_in_the_style_of_sakila(node, move_in):
    now = datetime(2006, 2, 15, 4, 34, 33, tzinfo=UTC)
    rows = {
        "actor": [(1, now), (2, now)],
        "film": [(1, "G", Decimal("4.99"), "2006"), (2, "it's", Decimal("0.00"), None)],
        "film_actor": [(1, 1, now), (1, 2, now), (2, 2, now)],
        "staff": [(1, 2, "8cb2", time(8)), (2, 1, None, time(23, 59, 59, 999999))],
        "store": [(1, 1), (2, 2)],
    }
    schema = """
        CREATE TABLE actor (actor_id numeric NOT NULL PRIMARY KEY, last_update TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP);
        CREATE TABLE film (film_id int NOT NULL PRIMARY KEY, rating VARCHAR(10) DEFAULT 'it''s', rate DECIMAL(4,2) DEFAULT 4.99 NOT NULL,
            release_year VARCHAR(4) DEFAULT NULL);
        CREATE TABLE film_actor (actor_id INT NOT NULL REFERENCES actor, film_id INT NOT NULL REFERENCES film,
            last_update TIMESTAMP NOT NULL, PRIMARY KEY (actor_id, film_id));
        CREATE TABLE staff (staff_id SMALLINT PRIMARY KEY, store_id INT NOT NULL REFERENCES store, password VARCHAR(40), begins TIME NOT NULL);
        CREATE TABLE store (store_id INT PRIMARY KEY, manager_staff_id SMALLINT NOT NULL UNIQUE REFERENCES staff)"""
    moved = move_in(database(schema, rows))
    for table, expected in rows.items():
        assert_rows(node, getattr(moved, table.title().replace("_", "")), expected)
    film = node.create(moved.Film)
    assert (film.rating, film.rate) == ("it's", Decimal("4.99"))
    assert node.create(moved.Actor).last_update > now
    assert "8cb2" not in repr(node.get(moved.Staff, 1))


def test_new_keys_follow_the_imported_ones_and_all_erase_rules_hold(node, move_in):
    schema = """
        CREATE TABLE team (id INTEGER PRIMARY KEY AUTOINCREMENT, captain_id INT REFERENCES athlete ON DELETE SET NULL);
        CREATE TABLE athlete (id INTEGER PRIMARY KEY, team_id INT NOT NULL REFERENCES team ON DELETE CASCADE);
        CREATE TABLE medal (id INTEGER PRIMARY KEY AUTOINCREMENT);
        CREATE TABLE post (id INTEGER PRIMARY KEY);
        CREATE TABLE athlete_team (athlete_id INT NOT NULL REFERENCES athlete, team_id INT NOT NULL REFERENCES team);
        INSERT INTO team VALUES (1, 9), (2, 10), (50, NULL); DELETE FROM team WHERE id = 50;
        INSERT INTO medal VALUES (7); DELETE FROM medal; INSERT INTO post VALUES (1541815603606036480);
        INSERT INTO athlete VALUES (9, 1), (10, 1); INSERT INTO athlete_team VALUES (9, 1), (9, 2)"""
    moved = move_in(database(schema))
    assert [node.create(moved.Team).id, node.create(moved.Athlete, team=2).id, node.create(moved.Medal).id] == [51, 11, 8]
    assert moved.text.count("Guess: A sequence") == 1
    node.erase(node.get(moved.Athlete, 10))
    eventually(lambda: node.get(moved.Team, 2).captain is None)
    node.erase(node.get(moved.Team, 2))
    eventually(lambda: list(node.all(moved.Athlete)) == ["9"] and node.get(moved.Athlete, 9).teams == {1})


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    subprocess.run([sys.executable, "-B", Path(__file__).parent / "django_site/fill.py"], cwd=folder, check=True)
    return folder


@pytest.mark.parametrize("file", ["site.sqlite3", "site.json"])
def test_a_django_site(node, move_in, site, file):
    moved = move_in(site / file)
    is_dump = file == "site.json"
    unknown = {"photo", "follows"} if is_dump else {"shift"}  # nothing in the file tells their types
    for name, rows in pickle.loads((site / f"{file}.pickle").read_bytes()).items():
        cls = getattr(moved, f"Club{name}")
        found = {dunlin.key(one): one for one in node.all(cls).objects()}
        assert found.keys() == rows.keys()
        for key, values in rows.items():
            for column in values.keys() - unknown - {"slug", *["athlete"] * is_dump}:
                expected = time.fromisoformat(values[column]) if column == "wakes" else values[column]
                assert getattr(found[key], column) == expected, (name, key, column)
    athletes = node.all(moved.ClubAthlete)
    assert is_dump or {one.shift for one in athletes.objects()} == {None, 0, 8 * 3600 * 10**6, -1, 400 * 86400 * 10**6 + 5}
    assert "# Guess: Its erase rule" in moved.text
    node.erase(next(one for one in node.all(moved.ClubSquad).objects() if one.name == "red"))
    eventually(lambda: athletes.count() == 12)


def test_values_that_differ_from_their_declaration(node, move_in):
    one = UUID(int=0xABC << 100)
    columns = [
        ("INTEGER NOT NULL", [1, "", " "], [1, None, None]),
        ("INTEGER", [1, "n/a", 2.5], ["1", "n/a", "2.5"]),
        ("INTEGER", [1, 2.5, None], [1.0, 2.5, None]),
        ("DECIMAL(5,2)", [0.125, 1, 0.1 + 0.2], [Decimal("0.125"), Decimal(1), Decimal("0.30000000000000004")]),
        ("REAL", [float("inf"), -1e300, 5e-324], None),
        ("BOOLEAN", [0, 1, 2], None),
        ("BOOLEAN", ["t", "false", 1], [True, False, True]),
        ("VARCHAR(2) DEFAULT 'long'", ["abc", "a\0b", ""], None),
        ("DATE", ["0000-00-00", "2026-02-30", None], None),
        ("DATETIME", ["0001-01-01 00:00:00", "9999-12-31", ""], [date.min, date.max, None]),
        ("DATETIME", ["9999-12-31 23:59:59", "2026-01-01 00:00:00", None], None),
        ("DATETIME", [1609459200000, 0, None], [datetime(2021, 1, 1, tzinfo=UTC), datetime(1970, 1, 1, tzinfo=UTC), None]),
        ("DATETIME", ["2026-01-01T02:00:00+02:00", None, None], [datetime(2026, 1, 1, tzinfo=UTC), None, None]),
        ("TIME", ["06:30", "06:30:00.5", "00:00:00"], [time(6, 30), time(6, 30, 0, 500000), time()]),
        ("TIME", ["25:00:00", "06:30+01", None], None),
        ("TEXT", [b"\xff", "text", None], [b"\xff", b"text", None]),
        ("TEXT NOT NULL", ["x" * 2**21, "", "y"], None),
        ("UUID", [one.hex.upper(), "", str(one)], [one, None, one]),
        ("JSON", ['{"a": [1]}', "7", None], [{"a": [1]}, 7, None]),
        ("", [2**63 - 1, 0.5, None], [str(2**63 - 1), "0.5", None]),
        ("INT REFERENCES odd", [1, 99, None], None),
        ("INT REFERENCES odd", [1, "", None], [1, None, None]),
        ("INT REFERENCES nowhere", [1, 2, 3], None),
    ]
    schema = "CREATE TABLE odd (id INTEGER PRIMARY KEY, " + ", ".join(f"c{n} {one[0]}" for n, one in enumerate(columns)) + ")"
    moved = move_in(database(schema, {"odd": list(zip((1, 2, 3), *(stored for _, stored, _ in columns), strict=True))}))
    for n, (declared, stored, expected) in enumerate(columns):
        found = [exactly(getattr(node.get(moved.Odd, key), f"c{n}")) for key in (1, 2, 3)]
        assert found == list(map(exactly, expected or stored)), declared
    lines = moved.text.splitlines()
    guessed = {after.split(":")[0].strip() for line, after in itertools.pairwise(lines) if "# Guess" in line}
    assert guessed >= {"c0", "c1", "c2", "c3", "c5", "c7", "c8", "c9", "c10", "c11", "c14", "c15", "c19", "c20", "c21"}
    assert not guessed & {"c4", "c6", "c12", "c13", "c18"}


def test_tables_with_unusual_keys(node, move_in):
    schema = """
        CREATE TABLE log (line TEXT); INSERT INTO log VALUES ('a'), ('a');
        CREATE TABLE frame (id INTEGER, log_id INTEGER, frame_id REAL); INSERT INTO frame VALUES (5, 1, 6.0), (6, 2, NULL);
        CREATE TABLE tag (name TEXT PRIMARY KEY); INSERT INTO tag VALUES ('red');
        CREATE TABLE thing (id BLOB PRIMARY KEY, code TEXT UNIQUE); INSERT INTO thing VALUES (x'00ff', 'A');
        CREATE TABLE detail (thing_id PRIMARY KEY REFERENCES thing ON DELETE CASCADE, code UNIQUE REFERENCES thing (code) ON DELETE SET NULL);
        INSERT INTO detail VALUES (x'00ff', 'A');
        CREATE TABLE thing_tag (thing REFERENCES thing, tag REFERENCES tag); INSERT INTO thing_tag VALUES (x'00ff', 'red');
        CREATE TABLE tag_thing (tag REFERENCES tag, thing REFERENCES thing); INSERT INTO tag_thing VALUES ('red', x'00ff');
        CREATE TABLE twice (tag REFERENCES tag, thing REFERENCES thing); INSERT INTO twice VALUES ('red', x'00ff'), ('red', x'00ff');
        CREATE TABLE pair (a, b, PRIMARY KEY (b, a)); INSERT INTO pair VALUES (1, 2);
        CREATE TABLE half (a INT, b INT, PRIMARY KEY (a, b)); INSERT INTO half VALUES (7, NULL), (7, NULL);
        CREATE TABLE of_pair (id INTEGER PRIMARY KEY, a, b, FOREIGN KEY (a, b) REFERENCES pair (a, b)); INSERT INTO of_pair VALUES (1, 1, 2);
        CREATE UNIQUE INDEX some ON of_pair (a) WHERE b > 0;
        CREATE VIRTUAL TABLE found USING fts5 (words); INSERT INTO found VALUES ('kept')"""
    moved = move_in(database(schema))
    assert_rows(node, moved.Log, [(1, "a"), (2, "a")])
    assert_rows(node, moved.Frame, [(5, 1, 6), (6, 2, None)])
    assert_rows(node, moved.Tag, [("red", "red")])
    assert_rows(node, moved.Detail, [("00ff", "00ff", "00ff")])
    assert_rows(node, moved.Twice, [(1, "red", "00ff"), (2, "red", "00ff")])
    assert_rows(node, moved.Half, [(1, 7, None), (2, 7, None)])
    assert_rows(node, moved.OfPair, [(1, 1, 2)])
    assert_rows(node, moved.FoundContent, [(1, "kept")])
    assert list(node.all(moved.Pair)) == ["2,1"]
    assert (links(node, moved.Thing, "tags"), links(node, moved.Tag, "things")) == ({("00ff", "red")}, {("red", "00ff")})
    assert moved.text.count("# Left out") == 3


HOSTILE = [
    *["class", "None", "import", "dunlin", "dt", "int", "str", "date", "Decimal", "UUID", "CLASSES", "Warning", "key", "pk", "self", "cls"],
    *["_type", "__class__", "a__b", "a b", "a-b", "a_b", "A B 2", "1st", " ", "%", "?", "Größe", "用户", "ｃｌａｓｓ", "ſtr", "x" * 300, "x" * 301],
    *['x\nopen("pwned", "w")\n#', 'x\ropen("pwned", "w")', '"); open("pwned", "w") #', "'''", '"""', "\\", "\u202e\u2028\x0c\x1b[2J", "a.b=c"],
    *["team", "team_id", "Team-Id", "coding: utf-7", "type: ignore"],
]


def test_a_rule_of_the_database_is_kept_or_named(node, move_in):
    schema = """CREATE TABLE product (id INTEGER PRIMARY KEY, name TEXT);
        CREATE TABLE sale (id INTEGER PRIMARY KEY, note TEXT);
        CREATE TABLE sale_product (sale_id INT NOT NULL REFERENCES sale ON DELETE CASCADE,
            product_id INT NOT NULL REFERENCES product ON DELETE RESTRICT, PRIMARY KEY (sale_id, product_id));
        CREATE TABLE member (id INTEGER PRIMARY KEY, org INT, email TEXT COLLATE NOCASE, UNIQUE (org, email));
        CREATE TABLE person (id INTEGER PRIMARY KEY, given TEXT COLLATE NOCASE, family TEXT COLLATE NOCASE, UNIQUE (given, family));
        CREATE TABLE tag (slug TEXT COLLATE NOCASE PRIMARY KEY, label TEXT);"""
    moved = move_in(database(schema, {"member": [(1, 1, "ada@example.org")]}))
    texts = {part.partition("(")[0]: part for part in moved.text.split("\nclass ")}
    assert "Guess: set_none, in place of ON DELETE RESTRICT" in texts["Sale"]
    assert "Left out: the unique index of given, family ignores its case" in texts["Person"]
    assert "Left out: its keys ignore case" in texts["Tag"]
    node.create(moved.Member, org=2, email="ADA@example.org")
    with pytest.raises(dunlin.Taken):
        node.create(moved.Member, org=1, email="ADA@example.org")


def test_names_stay_text(node, move_in):
    """Each name is that of a table, and of a column that refers to it. It is also a type and a default."""
    schema, rows = "", {}
    for n, name in enumerate(HOSTILE):
        literal = "'" + name.replace("'", "''") + "'"
        schema += f"""CREATE TABLE {quoted(name)} (id INTEGER PRIMARY KEY, {quoted(name)} INT REFERENCES {quoted(name)} ON DELETE CASCADE,
            text TEXT DEFAULT {literal}, odd {quoted(name + "?")} DEFAULT ({literal} || 'x'));
            CREATE INDEX {quoted("i" + name)} ON {quoted(name)} (text) WHERE id > 0; CREATE VIEW {quoted("v" + name)} AS SELECT 1;"""
        rows[name] = [(n, n, name, None)]
    schema += "CREATE TABLE wide (id INTEGER PRIMARY KEY, " + ", ".join(f"{quoted(name)} INT REFERENCES {quoted(name)} ON DELETE CASCADE" for name in HOSTILE) + ")"
    moved = move_in(database(schema, rows | {"wide": [(0, *range(len(HOSTILE)))]}))
    assert not Path("pwned").exists()
    assert all(character.isprintable() for character in moved.text.replace("\n", ""))
    assert {ast.unparse(one.func) for one in ast.walk(ast.parse(moved.text)) if isinstance(one, ast.Call)} == {"dunlin.field", "dunlin.Places"}
    assert_rows(node, moved.Wide, [(0, *range(len(HOSTILE)))])
    references = [getattr(node.get(moved.Wide, 0), name) for name in inspect.get_annotations(moved.Wide) if name != "id"]
    for name, reference in zip(HOSTILE, references, strict=True):
        assert_rows(node, reference.target(), rows[name])
        assert node.create(reference.target()).text == name


def test_python_takes_each_letter_that_a_name_keeps():
    letters = "".join(map(chr, [*range(0x80, 0xD800), *range(0xE000, 0x10100)]))
    names = [letters[at : at + 30] for at in range(0, len(letters), 30)]
    text = tool("classes", database("".join(f"CREATE TABLE t{at} ({', '.join(map(quoted, names[at : at + 500]))});" for at in range(0, len(names), 500))))
    kept = {character for character in text if not character.isascii()}
    assert {"ß", "ж", "用"} <= kept
    assert all(one.isidentifier() and unicodedata.normalize("NFKC", one) == one for one in kept)


def test_other_files_are_refused():
    Path("table.csv").write_text("id,name\n1,a\n")
    assert "neither an SQLite database" in tool("classes", "table.csv", status=1)
    assert "cannot be read" in tool("classes", "missing.db", status=1)
    assert "no table" in tool("classes", database("CREATE TABLE django_migrations (id)"), status=1)


def test_classes_of_the_user_fit_the_usual_names(node):
    class Setting(dunlin.Object):
        value: str

    class Settings(dunlin.Object):
        setting: Ref[Setting]
        settings: str

    node.declare(Setting), node.declare(Settings)
    schema = """CREATE TABLE options_setting (id INTEGER PRIMARY KEY, value); INSERT INTO options_setting VALUES (2, 'x');
        CREATE TABLE site_settings (SettingsId INTEGER PRIMARY KEY, SettingID, Settings); INSERT INTO site_settings VALUES (1, 2, 'en')"""
    tool("import", "d", database(schema))
    assert dunlin.plain(node.get(Settings, "1")) == {"setting": "2", "settings": "en"}


def test_an_empty_cell_never_becomes_0_in_silence(node):
    class Guest(dunlin.Object):
        id: Key[int]
        visits: int
        age: int | None
        floor: int = 1

    node.declare(Guest)
    schema = "CREATE TABLE guest (id INTEGER PRIMARY KEY, visits INTEGER); INSERT INTO guest VALUES (1, '')"
    assert "'' is empty" in tool("import", "d", database(schema), status=1)
    Path("a.csv").write_text("id,visits,age,floor\n1,3,,\n2,,,\n3, ,,\n")
    Path("a.jsonl").write_text('{"id": 4, "visits": null, "age": null}')
    Path("a.json").write_text(json.dumps([{"model": "a.guest", "pk": n, "fields": fields} for n, fields in ((5, {"visits": 1}), (6, {}))]))
    for words, where in (["a.csv", "--type", "Guest"], "2 of the rows, first in line 3"), (["a.jsonl", "--type", "Guest"], "line 1"), (["a.json"], "row 2"):
        [warning] = [line for line in tool("import", "d", *words).splitlines() if "warning" in line]
        assert "Guest.visits" in warning
        assert where in warning
    tool("export", "d", "b.csv", "--type", "Guest")
    assert not tool("import", "d", "b.csv", "--type", "Guest")


DAYS = [date.min, date(1677, 9, 21), date(1677, 9, 22), date(1677, 9, 23), date(1970, 1, 1), date(2262, 4, 11), date(2262, 4, 12), date.max]


@pytest.mark.parametrize("file", ["out.jsonl", "out.csv"])
def test_all_dates_and_times_of_day_keep_their_order_and_survive_an_export(node, file):
    class Shift(dunlin.Object):
        day: dunlin.Indexed[date]
        until: date | None
        days: dunlin.Set[date]
        begins: dunlin.Indexed[time]
        breaks: dunlin.Set[time]

    rows = {str(9 - n): {"day": day, "until": day, "days": {day}, "begins": time(n, 0, 0, n), "breaks": {time.max}} for n, day in enumerate(DAYS)}
    node.create_many(Shift, [{"key": key, **values} for key, values in rows.items()])
    assert [one.day for one in node.all(Shift).order_by("day").objects()] == DAYS
    assert [node.all(Shift).where(day__gt=day).count() for day in DAYS] == list(reversed(range(len(DAYS))))
    assert node.all(Shift).where(begins__lt=time(2, 30)).count() == 3
    tool("export", "d", file, "--type", "Shift")
    assert "9999-12-31" in Path(file).read_text()
    with dunlin.Node(data="e") as other:
        other.declare(Shift)
        tool("import", "e", file, "--type", "Shift")
        assert {dunlin.key(one): dunlin.plain(one) for one in other.all(Shift).objects()} == rows
    tool("set", "d", "Shift", "9", "day", "set", "9999-12-30", ",", "begins", "set", "18:00:00")
    assert (node.get(Shift, "9").day, node.get(Shift, "9").begins) == (date(9999, 12, 30), time(18))
    tool("set", "d", "Shift", "9", "begins", "set", "24:00:00", status=1)


Money = Annotated[Decimal, dunlin.Places(2)]


def test_the_export_compares_money_as_numbers(node):
    class Invoice(dunlin.Object):
        total: Money
        debt: Money | None
        rate: Decimal

    totals = [Decimal(one) for one in ("-100", "0.99", "2", "9.91", "25.86", "9999999999999.99")]
    debts = [None, Decimal(100), Decimal("-0.5"), Decimal(0), Decimal("9999999999999.99"), Decimal("99999999999999.99")]
    node.create_many(Invoice, [{"key": str(n), "total": total, "debt": debts[n], "rate": total} for n, total in enumerate(totals)])
    said = tool("export", "d", "report.db", "--format", "sqlite")
    assert [name in said for name in ("Invoice.total", "Invoice.debt", "Invoice.rate")] == [False, True, True]
    with contextlib.closing(sqlite3.connect("report.db")) as report:
        assert [Decimal(str(one)) for (one,) in report.execute("SELECT total FROM Invoice ORDER BY total")] == totals
        assert report.execute("SELECT count(*) FROM Invoice WHERE total > 10").fetchone() == (2,)
        assert [one for (one,) in report.execute("SELECT debt FROM Invoice ORDER BY key")] == [None, *map(str, debts[1:])]


@pytest.mark.parametrize("is_sharded", [False, True])
def test_the_export_can_be_imported_again(node, is_sharded):
    def declare(on):
        class Stop(dunlin.Object):
            minutes: int | None = 5
            marks: dunlin.Set[int]
            pin: str = field(secret=True)

        class Trip(dunlin.Object, erase_wins=True, sharded=on.sharded("s", shards=3) if is_sharded else None):
            id: Key[int]
            key: str
            begins: datetime
            day: date | None = date.max
            wakes: time
            lasts: timedelta
            fare: Money
            rate: Decimal
            km: float
            photo: bytes
            done: dunlin.Flag
            seen: dunlin.Counter
            notes: dunlin.Text
            extra: dunlin.Json
            token: UUID
            way: tuple[str, ...]
            after: Ref["Trip"]
            ends: dunlin.Expiry
            code: str = field(secret=True, required=True)
            stops: dunlin.List[Stop]
            tips: dunlin.List[Money | None]
            crew: dunlin.Map[date, dunlin.Set[str]]
            seats: dunlin.Map[tuple[int, ...], dunlin.Counter]
            names: dunlin.Map[str | None, dunlin.Map[bool, float]]

        return on.declare(Trip)

    full = {"key": "007", "begins": datetime(2026, 12, 24, 18, 0, 0, 1, UTC), "day": None, "wakes": time(6, 30, 0, 5), "photo": b"\0\xff"}
    full |= {"lasts": timedelta(days=400, microseconds=1), "fare": Decimal("0.10"), "rate": Decimal("1" * 30 + ".5"), "km": float("-inf")}
    full |= {"done": True, "seen": -3, "notes": "ü\n", "extra": {"a": [None, 1.5]}, "token": UUID(int=1), "way": ("1", ""), "after": 2}
    full |= {"ends": datetime(2200, 1, 1, tzinfo=UTC), "stops": [{"minutes": None, "marks": {3, 4}}, {"minutes": 7}], "tips": [None, Decimal(1)]}
    full |= {"crew": {date.min: {"a", "1"}}, "seats": {(1, 2): 2}, "names": {None: {True: 0.1}, "1": {False: 1e300}}}
    trip = declare(node)
    node.create(trip, 1, **full, code="hush")
    node.create(trip, 2, km=0.5, code="hush")
    tool("export", "d", "report.db", "--format", "sqlite")
    expected = {one.id: dunlin.plain(one, secrets=True) | {"code": ""} for one in node.all(trip).objects()}
    with dunlin.Node(data="e") as other:
        trip = declare(other)
        said = tool("import", "e", "report.db")
        assert "Trip.code is secret" in said
        assert "Trip.stops.pin is secret" in said
        assert {one.id: dunlin.plain(one, secrets=True) | {"code": one.code} for one in other.all(trip).objects()} == expected
    assert "is an export of dunlin" in tool("classes", "report.db", status=1)
