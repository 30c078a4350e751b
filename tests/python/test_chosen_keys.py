"""With default settings, a chosen key has one winner, and an erased object stays erased."""

import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS
from test_live import concurrently


class Login(dunlin.Object):
    password: str
    phone: str
    credit: dunlin.Counter


def level(*nodes):
    for one in nodes:
        for other in nodes:
            other.reach(one.receipt().token, 60)


def test_two_nodes_that_create_the_same_keys_share_no_object(pair):
    def sign_up(node, key):
        try:
            node.create(Login, key, credit=10, **({"password": "a"} if node is pair[0] else {"phone": "b"}))
        except dunlin.Taken:
            return False
        return True

    with ThreadPoolExecutor(2) as pool:
        outcomes = {key: list(pool.map(sign_up, pair, [key] * 2)) for key in map(str, range(30))}
    level(*pair)
    for key, (first, second) in outcomes.items():
        assert first != second
        assert dunlin.plain(pair[1].get(Login, key)) == {"password": "a" * first, "phone": "b" * second, "credit": 10}


def test_an_atomic_refuses_a_chosen_key_and_names_the_local_call(node):
    with pytest.raises(dunlin.BadCall, match="get_or_create"), node.atomic():
        node.create(Login, "ada")
    with node.atomic():
        node.get_or_create(Login, "ada", defaults={"credit": 1})
        assert node.create_missing(Login, [{"key": "ada", "credit": 5}, {"key": "bo", "credit": 5}]) == 1
    assert [node.get(Login, key).credit for key in ("ada", "bo")] == [1, 5]


@pytest.mark.parametrize("options", [{}, {"erase_wins": True}, {"transactional": True}])
def test_create_missing_leaves_out_the_keys_that_exist(node, options):
    class Seat(dunlin.Object, **options):
        guest: str

    node.create(Seat, "2", guest="first")
    assert node.create_missing(Seat, [{"key": str(k), "guest": "later"} for k in (1, 2, 3, 3)]) == 2
    assert [node.get(Seat, key).guest for key in "123"] == ["later", "first", "later"]


def test_get_or_create_refuses_a_first_deposit_that_could_count_twice(node):
    class Purse(dunlin.Object):
        coins: dunlin.BoundedCounter

    with pytest.raises(dunlin.BadCall, match="could count twice"):
        node.get_or_create(Purse, "ada", defaults={"coins": 5})
    assert node.create(Purse, "ada", coins=5).coins == 5


def test_a_fetched_object_that_is_erased_is_neither_read_nor_revived(node):
    held = node.create(Login, "ada", password="x")
    node.erase(node.get(Login, "ada"))
    for use in lambda: held.password, lambda: held.credit, lambda: dict(held), lambda: setattr(held, "phone", "1"):
        with pytest.raises(dunlin.NotFound):
            use()


def test_neither_is_one_of_a_loop_nor_a_held_collection(node):
    class Badge(dunlin.Object):
        denied: dunlin.Set[str]

    for key in "abc":
        node.open(Badge, key).denied.add("admin")
    seen = []
    for one in node.all(Badge).objects():
        seen.append((one, one.denied))
        node.all(Badge).erase()
    [(badge, denied)] = seen
    for use in lambda: badge.denied, lambda: "admin" in denied, lambda: denied.add("guest"):
        with pytest.raises(dunlin.NotFound):
            use()


def test_a_fetched_object_does_not_become_the_next_one_of_its_key(node):
    old = node.create(Login, "ada", password="first")
    node.erase(node.get(Login, "ada"))
    new = node.create(Login, "ada", password="second")
    assert [new.password for _ in range(10)] == ["second"] * 10
    for use in lambda: old.password, lambda: setattr(old, "phone", "1"), lambda: node.update(old, phone="1"):
        with pytest.raises(dunlin.NotFound):
            use()
    assert not dunlin.exists(old)


def test_a_concurrent_del_does_not_bring_an_erased_object_back(sites):
    def empty(node):
        del node.get(Login, key).phone

    key = dunlin.key(sites[0].create(Login, password="x", phone="1"))
    level(*sites)
    concurrently(sites, lambda node: node.erase(node.get(Login, key)), empty)
    assert [node.load(Login, [key]) for node in sites] == [{}, {}]


def test_a_created_object_exists_without_its_last_value(node):
    held = node.create(Login, "ada", password="x")
    del held.password
    held.phone = "1"
    assert dunlin.plain(node.get(Login, "ada")) == {"password": "", "phone": "1", "credit": 0}


def test_no_key_survives_a_purge(pair):
    a, b = pair
    a.create(Login, "kept@example.org", password="x")
    for one in a.create(Login, "gone@example.org", credit=1), b.get_or_create(Login, "gone@example.com")[0]:
        dunlin.erase(one)
    level(a, b)
    for node in pair:
        subprocess.run([PROGRAMS / "dunlin", "purge", node.address], check=True, capture_output=True, timeout=120)
    stored = b"".join(path.read_bytes() for path in Path().glob("[ab]/*") if path.is_file())
    assert b"kept@example" in stored
    assert b"gone@example" not in stored
