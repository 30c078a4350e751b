"""`dunlin import` moves a whole database. Each value must read as the ORM of a real Django project reads it."""

import contextlib
import enum
import json
import pickle
import re
import shutil
import sqlite3
import subprocess
import sys
from datetime import date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Literal
from uuid import UUID

import dunlin
import pytest
from conftest import PROGRAMS, eventually
from dunlin import Key, Ref, Unique, field


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    subprocess.run([sys.executable, "-B", Path(__file__).parent / "django_site/fill.py"], cwd=folder, check=True)
    return folder


def club(node, sharded=None):
    class Squad(dunlin.Object):
        id: Key[UUID]
        name: Unique[str] = field(max_length=40)

    class Skill(dunlin.Object):
        slug: Key[str]
        title: str

    class Athlete(dunlin.Object, sharded=sharded):
        id: Key[int]
        squad: Ref[Squad] = field(cascade=True)
        mentor: Ref["Athlete"] | None
        skills: dunlin.Set[Ref[Skill]]
        follows: dunlin.Set[Ref["Athlete"]]
        email: Unique[str]
        nickname: str | None = "none"
        story: dunlin.Text
        level: enum.IntEnum("Level", "JUNIOR SENIOR") = field(required=True)
        side: Literal["left", "right"] = "left"
        goals: dunlin.Counter
        big: int | None
        weight: float
        fee: Annotated[Decimal, dunlin.Places(5)] | None
        active: bool = True
        agreed: bool | None
        born: date | None
        joined: datetime
        wakes: str
        shift: timedelta | None
        token: UUID
        extra: dunlin.Json
        photo: bytes | None
        address: str | None
        file: str

    class Licence(dunlin.Object):
        athlete: Ref[Athlete] = field(cascade=True)
        url: str

    return [node.declare(cls) for cls in (Squad, Skill, Athlete, Licence)]


def imports(*words, status=0):
    command = [PROGRAMS / "dunlin", "import", "d", *words, "--zone", "UTC", "--as", "club_licence.pk=athlete"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == status, done.stderr
    return done.stdout + done.stderr


def stored(node, cls):
    return {dunlin.key(one): dunlin.plain(one) for one in node.all(cls).objects()}


def change(path, sql):
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.executescript(sql)


@pytest.mark.parametrize("file", ["site.sqlite3", "site.json"])
@pytest.mark.parametrize("is_sharded", [False, True])
def test_each_value_reads_as_in_django(site, file, is_sharded):
    expected = pickle.loads((site / f"{file}.pickle").read_bytes())
    with dunlin.Node(data="d") as node:
        squad, _, athlete, _ = classes = club(node, node.sharded("s", shards=4) if is_sharded else None)
        assert '"created":30' in imports(site / file, "--dry-run")
        assert '"created":30' in imports(site / file)
        assert '"skipped":30' in imports(site / file)
        for cls in classes:
            found = stored(node, cls)
            assert found.keys() == expected[cls.__name__].keys()
            for key, values in expected[cls.__name__].items():
                assert found[key] == values
                assert repr(found[key].get("extra")) == repr(values.get("extra"))
        node.erase(node.get(squad, name="red"))
        eventually(lambda: node.all(athlete).count() == 12)


def test_a_dump_may_have_its_members_in_any_order(site):
    Path("sorted").write_text(json.dumps(json.loads((site / "site.json").read_text()), sort_keys=True))
    with dunlin.Node(data="d") as node:
        club(node)
        assert '"created":30' in imports("sorted")


def test_everything_is_checked_before_anything_is_written(site):
    faults = {
        "UPDATE club_athlete SET side = 'up' WHERE id = 24": 'table club_athlete, row 24, column side: .*"up"',
        "UPDATE club_licence SET athlete_id = 99": "'99' is not a primary key of the table club_athlete",
        "UPDATE club_athlete_skills SET skill_id = 'fly' WHERE id = 1": "'fly' is not a primary key",
        "ALTER TABLE club_skill ADD rank": "club_skill.rank has no field",
        "CREATE TABLE club_prize AS SELECT 1": "club_prize has 1 rows, but no class",
        "ALTER TABLE club_licence DROP url; ALTER TABLE club_licence ADD url": "make the field optional",
    }
    with dunlin.Node(data="d") as node:
        classes = club(node)
        for sql, said in faults.items():
            change(shutil.copy(site / "site.sqlite3", "broken"), sql)
            assert re.search(said, imports("broken", status=1))
        Path("cut").write_text((site / "site.json").read_text().rstrip("]\n"))
        assert "ends too early" in imports("cut", status=1)
        assert [node.all(cls).count() for cls in classes] == [0] * 4


def test_tables_of_another_program():
    class Topic(dunlin.Object):
        code: str

    class Essay(dunlin.Object):
        title: str
        main: Ref[Topic]
        topics: dunlin.Set[Ref[Topic]]

    change(
        "other.db",
        """CREATE TABLE topics (id INTEGER PRIMARY KEY, code TEXT UNIQUE);
        CREATE TABLE "my ""texts" (no INTEGER PRIMARY KEY, head, junk, main REFERENCES topics (code));
        CREATE TABLE text_topic (t REFERENCES topics, e REFERENCES "my ""texts", PRIMARY KEY (t, e));
        INSERT INTO topics VALUES (1, '2'), (2, '1');
        INSERT INTO "my ""texts" VALUES (5, 'Hello', 0, '2');
        INSERT INTO text_topic VALUES (1, 5), (2, 5);""",
    )
    with dunlin.Node(data="d") as node:
        node.declare(Topic), node.declare(Essay)
        imports("other.db", "--as", 'my "texts=Essay', "--as", 'my "texts.head=title', "--ignore", "junk")
        assert stored(node, Essay) == {"5": {"title": "Hello", "main": "1", "topics": {"1", "2"}}}


def test_no_digit_and_no_row_of_a_join_table_is_lost():
    class Sticker(dunlin.Object):
        name: str

    class Poster(dunlin.Object):
        price: Decimal
        stickers: dunlin.Set[Ref[Sticker]]

    change(
        "other.db",
        """CREATE TABLE sticker (id INTEGER PRIMARY KEY, name);
        CREATE TABLE poster (id TEXT COLLATE NOCASE PRIMARY KEY, price REAL);
        CREATE TABLE poster_stickers (poster_id REFERENCES poster, sticker_id REFERENCES sticker);
        INSERT INTO sticker VALUES (1, 'x');
        INSERT INTO poster VALUES ('Ab', 12345678901234.56);
        INSERT INTO poster_stickers VALUES ('ab', 1), ('gone', 1);""",
    )
    with dunlin.Node(data="d") as node:
        node.declare(Sticker), node.declare(Poster)
        assert "'gone', which is not a primary key" in imports("other.db", status=1)
        change("other.db", "DELETE FROM poster_stickers WHERE poster_id = 'gone'")
        imports("other.db")
        assert stored(node, Poster) == {"Ab": {"price": Decimal("12345678901234.56"), "stickers": {"1"}}}
