"""The Yjs endpoint, with clients made of pycrdt. tests/web/yjs_test.mjs has real editors."""

import asyncio
import contextlib
import itertools
import os
import random

import dunlin
import pycrdt
import pytest
from conftest import eventually
from dunlin import _yjs_wire as wire
from dunlin import yjs
from dunlin._yjs_mend import Scan, unmasked
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st
from test_live import concurrently, settle


def by_query(scope, _name):
    return scope["query_string"].decode() or None


class Client:
    def __init__(self, endpoint, right="write", name="doc", headers=()):
        self.doc = pycrdt.Doc()
        self.text = self.doc.get("text", type=pycrdt.Text)
        self.others, self.closed, self.is_synced, self.refusals = {}, None, False, 0
        self.received, self.is_accepted = [], False
        self._outbox, self._is_remote = asyncio.Queue(), False
        self._subscription = self.doc.observe(lambda event: self._is_remote or self.send(wire.SYNC, wire.UPDATE, event.update))
        self._outbox.put_nowait({"type": "websocket.connect"})
        self.send(wire.SYNC, wire.STEP_1, self.doc.get_state())
        scope = {"type": "websocket", "path": f"/yjs/{name}", "root_path": "/yjs", "query_string": right.encode(), "headers": headers}
        self.task = asyncio.create_task(endpoint(scope, self._outbox.get, self._take))

    def send(self, *items):
        self._outbox.put_nowait({"type": "websocket.receive", "bytes": wire.encoded(*items)})

    def announce(self, client, clock, json):
        self._outbox.put_nowait({"type": "websocket.receive", "bytes": wire.awareness_message([wire.Awareness(client, clock, json)])})

    def apply(self, update):
        self.doc.apply_update(update)

    async def leave(self):
        self._outbox.put_nowait({"type": "websocket.disconnect"})
        await self.task

    async def _take(self, message):
        self.closed = message.get("code") if self.is_accepted else None  # a refused handshake has no code
        self.is_accepted |= message["type"] == "websocket.accept"
        source = wire.Reader(message.get("bytes", b"\x7f"))
        kind = source.number()
        self.refusals += kind == wire.AUTH
        if kind == wire.AWARENESS:
            self.others |= {one.client: one.json for one in wire.read_awareness(source.part())}
        if kind == wire.SYNC:
            step, data = source.number(), source.part()
            if step == wire.STEP_1:
                return self.send(wire.SYNC, wire.STEP_2, self.doc.get_update(data))
            self.received.append(data)
            self._is_remote = True
            self.apply(data)
            self._is_remote, self.is_synced = False, self.is_synced or step == wire.STEP_2
        return None


async def until(is_done):
    async with asyncio.timeout(60):
        while not is_done():
            await asyncio.sleep(0.005)


def edit(text, chance):
    if len(text) > 20 and chance.random() < 0.35:
        at = chance.randrange(len(text) - 2)
        del text[at : at + 2]
    else:
        text.insert(chance.randint(0, len(text)), chance.choice("abcdef"))


def stored_bytes(node):
    return sum(map(len, node.open(yjs.Document, "doc").updates.values()))


def test_editors_at_two_nodes_end_equal_and_the_document_stays_small(pair):
    async def work():
        chance, oracle = random.Random(1), pycrdt.Doc()
        endpoints = [yjs.Endpoint(node, authorize=by_query, max_rate=100_000) for node in pair]
        clients = [Client(endpoints[k % 2]) for k in range(4)]
        for _ in range(6000):
            edit(chance.choice(clients).text, chance)
            await asyncio.sleep(0)
        for one in clients:
            oracle.apply_update(one.doc.get_update())
        wanted = str(oracle.get("text", type=pycrdt.Text))
        clients += [Client(one) for one in endpoints]
        await until(lambda: all(str(one.text) == wanted for one in clients))
        for one in clients:
            await one.leave()
        assert not any(one._rooms for one in endpoints)
        return wanted, len(oracle.get_update())

    wanted, size = asyncio.run(work())
    for node in pair:
        assert str(yjs.load(node, "doc").get("text", type=pycrdt.Text)) == wanted
        eventually(lambda node=node: len(node.open(yjs.Document, "doc").updates) < 200)
        eventually(lambda node=node: stored_bytes(node) < 4 * size)


def test_large_updates_and_those_that_come_too_early_are_kept():
    doc, updates = pycrdt.Doc(), []
    text = doc.get("text", type=pycrdt.Text)
    subscription = doc.observe(lambda event: updates.append(event.update))
    text += "abc"
    text += "def"
    del text[1:4]
    doc.unobserve(subscription)
    other = pycrdt.Doc()
    large = other.get("large", type=pycrdt.Text)
    with dunlin.Node(data="state") as node:
        for update in updates[1:]:
            yjs.save(node, "doc", update)
        for _ in range(4):
            state = other.get_state()
            large += os.urandom(600_000).hex()
            yjs.save(node, "doc", other.get_update(state))
        yjs.save(node, "doc", updates[0])
        with pytest.raises(ValueError, match="no valid update"):
            yjs.save(node, "doc", b"\x05garbage")
    with dunlin.Node(data="state") as node:
        found = yjs.load(node, "doc")
        assert str(found.get("text", type=pycrdt.Text)) == "aef"
        assert str(found.get("large", type=pycrdt.Text)) == str(large)


def test_awareness_crosses_nodes_and_ends_with_its_connection(pair):
    async def work():
        ada, bob = (Client(yjs.Endpoint(node, authorize=by_query), "read") for node in pair)
        ada.announce(1, 1, b'{"name":"ada"}')
        await until(lambda: bob.others.get(1) == b'{"name":"ada"}')
        bob.announce(1, 1, b'{"name":"ada"}')  # as y-websocket repeats it
        await bob.leave()
        late = Client(yjs.Endpoint(pair[1], authorize=by_query))
        await until(lambda: late.others.get(1) == b'{"name":"ada"}')
        await ada.leave()
        await until(lambda: late.others[1] == b"null")
        await late.leave()

    asyncio.run(work())
    assert not pair[0].all(yjs.Document).count()


def test_repeats_of_the_awareness_of_others_do_not_hold_up_an_edit(node):
    async def work():
        mover = Client(yjs.Endpoint(node, authorize=by_query, max_rate=100_000))
        ada = Client(yjs.Endpoint(node, authorize=by_query, max_rate=1))
        await until(lambda: ada.is_synced)
        for clock in range(1, 100):
            mover.announce(1, clock, state := b"%d" % clock)
            await until(lambda state=state: ada.others.get(1) == state)
            ada.announce(1, clock, state)
        ada.text += "hello"
        await until(lambda: str(mover.text) == "hello")

    asyncio.run(work())


def test_rights_origins_and_limits(node, monkeypatch):
    async def work():
        rights = {"write": "write", "read": "read"}
        endpoint = yjs.Endpoint(node, authorize=lambda scope, name: rights.get(by_query(scope, name)), max_bytes=10_000)
        own_site = [(b"host", b"shop.test"), (b"origin", b"https://shop.test")]
        refused = [Client(endpoint, ""), Client(endpoint, name=""), Client(endpoint, headers=[own_site[0], (b"origin", b"https://other.test")])]
        writer, reader, flooder = Client(endpoint, headers=own_site), Client(endpoint, "read"), Client(endpoint)
        await until(lambda: [one.closed for one in refused] == [4403, 4404, 4403] and reader.is_synced)
        reader.text += "forbidden"
        flooder.text += "x" * 20_000
        writer.text += "allowed"
        await until(lambda: reader.refusals and flooder.closed == 4413 and "allowed" in str(reader.text))
        assert str(yjs.load(node, "doc").get("text", type=pycrdt.Text)) == "allowed"
        rights["write"] = "read"
        await until(lambda: writer.closed == 1008)  # it connects again
        demoted = Client(endpoint)
        await until(lambda: demoted.is_synced)
        del rights["write"]
        await until(lambda: demoted.closed == 4403)
        dunlin.erase(node.open(yjs.Document, "doc"))
        await until(lambda: reader.closed == 4410)

    monkeypatch.setattr(yjs, "_AUTHORIZE_EVERY", 0.05)
    asyncio.run(work())


def test_bad_messages_close_only_their_own_connection(node):
    async def work():
        chance, endpoint = random.Random(2), yjs.Endpoint(node, authorize=by_query)
        good = Client(endpoint)
        good.text += "hello"
        sample = pycrdt.Doc()
        sample.get("other", type=pycrdt.Text).insert(0, "world", {"bold": True})
        closed = 0
        for _ in range(300):
            bad, data = Client(endpoint), bytearray(sample.get_update())
            data[chance.randrange(len(data))] = chance.randrange(256)
            bad.send(*chance.choice([(wire.SYNC, wire.UPDATE), (wire.SYNC, wire.STEP_1), (wire.AWARENESS,)]), bytes(data))
            with contextlib.suppress(asyncio.CancelledError):
                await bad.leave()
            closed += bad.closed == 4400
        good.text += "!"
        late = Client(endpoint)
        await until(lambda: str(late.text) == "hello!")
        assert closed > 50
        assert good.closed is None

    asyncio.run(work())


@pytest.mark.parametrize("failure", [OSError, RuntimeError])
def test_the_last_edits_of_a_client_that_has_left_are_kept(node, failure):
    class Leaver(Client):
        async def _take(self, message):
            if self.is_synced:
                raise failure("the connection is closed")
            await super()._take(message)

    async def work():
        one = Leaver(yjs.Endpoint(node, authorize=by_query))
        await until(lambda: one.is_synced)
        for _ in range(100):
            one.text += "x"
        await one.leave()

    asyncio.run(work())
    assert text_at(node) == "x" * 100


def test_deleted_text_leaves_and_makes_room(node):
    async def work():
        endpoint = yjs.Endpoint(node, authorize=by_query, max_bytes=10_000)
        one, other = Client(endpoint), Client(endpoint)
        one.announce(7, 1, b'"' + b"x" * 9000 + b'"')  # left out, but no reason to close
        for _ in range(2):
            one.text += "PRIVATE" * 800
            await until(lambda: len(other.text) == len(one.text))
        del one.text[:]
        one.text += "hello PRIVATE"
        del one.text[5:]
        await until(lambda: str(other.text) == "hello")
        assert not other.others
        await one.leave()
        await other.leave()

    asyncio.run(work())
    assert b"PRIVATE" not in b"".join(node.open(yjs.Document, "doc").updates.values())
    assert str(yjs.load(node, "doc").get("text", type=pycrdt.Text)) == "hello"


@pytest.mark.parametrize("turns", range(8))
def test_an_editor_that_types_during_the_erase_is_told_of_it(node, turns):
    async def work():
        one = Client(yjs.Endpoint(node, authorize=by_query))
        await until(lambda: one.is_synced)
        for _ in range(turns):  # either the edit or the watch finds the erase first
            await asyncio.sleep(0)
        one.text += "late"
        await yjs.aerase(node, "doc")
        await until(one.task.done)
        assert one.closed == 4410

    asyncio.run(work())


def test_an_erased_document_does_not_come_back(node):
    async def work():
        endpoint = yjs.Endpoint(node, authorize=by_query)
        one = Client(endpoint)
        one.text += "PRIVATE"
        await until(lambda: node.open(yjs.Document, "doc").updates)
        await yjs.aerase(node, "doc")
        await until(lambda: one.closed == 4410)
        again = Client(endpoint)
        again.doc.apply_update(one.doc.get_update())
        await until(lambda: again.closed == 4410)
        with pytest.raises(ValueError, match="erased for good"):
            await yjs.asave(node, "doc", one.doc.get_update())
        assert str((await yjs.aload(node, "doc")).get("text", type=pycrdt.Text)) == ""

    asyncio.run(work())
    assert not node.all(yjs.Document).count()


def change(node, *, delete=slice(0), append=""):
    doc = yjs.load(node, "doc")
    state, text = doc.get_state(), doc.get("text", type=pycrdt.Text)
    del text[delete]
    text += append
    yjs.save(node, "doc", doc.get_update(state))


def text_at(node):
    return str(yjs.load(node, "doc").get("text", type=pycrdt.Text))


def stores_private_text(node):
    return any(b"PRIVATE" in part for part in node.open(yjs.Document, "doc").updates.values())


async def visit(endpoint, append=""):
    editor = Client(endpoint)
    await until(lambda: editor.is_synced)
    editor.text += append
    await editor.leave()


@pytest.mark.parametrize("is_known", [True, False])
def test_an_erase_wins_over_an_editor_that_was_cut_off(sites, is_known):
    if is_known:
        change(sites[0], append="PRIVATE")
    concurrently(sites, lambda a: yjs.erase(a, "doc"), lambda b: change(b, delete=slice(0, int(is_known)), append="PRIVATE"))
    for node in sites:
        assert not stores_private_text(node)
        assert text_at(node) == ""


def test_a_visit_merges_what_two_programs_without_an_endpoint_have_compacted_apart(sites):
    a, b = sites
    change(a, append="hello! PRIVATE")
    concurrently(sites, lambda _: change(a, delete=slice(6, 14)), lambda _: change(b, delete=slice(5, 6)))
    assert stores_private_text(b)
    asyncio.run(visit(yjs.Endpoint(b, authorize=by_query)))
    eventually(lambda: not any(map(stores_private_text, sites)))
    assert text_at(a) == text_at(b) == "hello"


@pytest.mark.parametrize("by_visit", [True, False])
def test_one_more_letter_does_not_store_the_document_again(node, by_visit):
    change(node, append="x" * 100_000)
    change(node, delete=slice(0, 1))
    updates = node.open(yjs.Document, "doc").updates
    before = set(updates)
    for letter in "abc":
        if by_visit:
            asyncio.run(visit(yjs.Endpoint(node, authorize=by_query), letter))
        else:
            change(node, append=letter)
    assert text_at(node) == "x" * 99_999 + "abc"
    assert sum(len(updates[key]) for key in set(updates) - before) < 1000


def test_a_visit_drops_the_text_that_was_deleted_before_a_restart():
    async def delete_and_stop(node):
        editor = Client(yjs.Endpoint(node, authorize=by_query))
        editor.text += "hello PRIVATE"
        del editor.text[5:]
        await until(lambda: text_at(node) == "hello")
        await asyncio.to_thread(node.stop)

    with dunlin.Node(data="state") as node:
        asyncio.run(delete_and_stop(node))
    with dunlin.Node(data="state") as node:
        asyncio.run(visit(yjs.Endpoint(node, authorize=by_query)))
        eventually(lambda: (text_at(node), stores_private_text(node)) == ("hello", False))


def test_text_that_was_deleted_at_another_site_leaves_the_edit_that_brought_it(sites):
    def paste(node):
        state = page.get_state()
        text.insert(5, " PRIVATE")
        yjs.save(node, "doc", page.get_update(state))

    def delete(node):
        del text[5:]
        yjs.save(node, "doc", page.get_update())

    change(sites[0], append="hello")
    page = yjs.load(sites[0], "doc")
    text = page.get("text", type=pycrdt.Text)
    concurrently(sites, paste, delete)
    assert stores_private_text(sites[0])
    asyncio.run(visit(yjs.Endpoint(sites[0], authorize=by_query), "!"))
    eventually(lambda: [(text_at(node), stores_private_text(node)) for node in sites] == [("hello!", False)] * 2)


def test_a_full_document_takes_an_update_that_makes_it_fit(node):
    async def work():
        endpoint = yjs.Endpoint(node, authorize=by_query, max_bytes=10_000)
        editor = Client(endpoint)
        await until(lambda: editor.is_synced)
        for piece in "a" * 4000, "b" * 8000, "c":
            editor.text += piece
        await until(lambda: editor.closed == 4413)
        del editor.text[4000:12_000]
        again = Client(endpoint)
        again.doc.apply_update(editor.doc.get_update())
        await until(lambda: again.closed or text_at(node) == "a" * 4000 + "c")
        assert again.closed is None
        await again.leave()

    asyncio.run(work())


def test_two_sites_that_compact_at_once_end_with_one_copy(sites):
    def edit_shapes(node, how):
        doc = yjs.load(node, "doc")
        state = doc.get_state()
        how(doc.get("shapes", type=pycrdt.Map))
        yjs.save(node, "doc", doc.get_update(state))

    def merge(node):
        yjs.save(node, "doc", wire.NOTHING)

    edit_shapes(sites[0], lambda shapes: shapes.update({str(k): {"x": k, "y": k, "color": "red"} for k in range(50)}))
    concurrently(sites, lambda a: edit_shapes(a, lambda shapes: shapes.pop("1")), lambda b: edit_shapes(b, lambda shapes: shapes.pop("2")))
    concurrently(sites, merge, merge)
    merge(sites[0])
    settle(*sites)
    for node in sites:
        assert len(node.open(yjs.Document, "doc").updates) == 1
        assert set(yjs.load(node, "doc").get("shapes", type=pycrdt.Map)) == set(map(str, range(50))) - {"1", "2"}


# Yjs 13.6.33 made these updates of the text "t". Those of CUTS begin with "a😀bc", and then edit between the halves of the emoji.
CUTS = {
    "a\ufffd\ufffdb-cd": ["01010100040101740761f09f9880626300", "01010105c40102010303efbfbd0101010201", "01010106840104016400", "01010107c401030104012d00"],
    "a\ufffdx\ufffdbcd": ["01010100040101740761f09f9880626300", "01010105c401010102017800", "01010106840104016400"],
}
HALF_AS_ATTRIBUTE = "01020101460100016b08225c756438336422860100016b046e756c6c00"
LARGE_ATTRIBUTE = "01020101460100016b143130303030303030303030303030303030303030860100016b046e756c6c00"


def around(attribute):
    """Types "a", formats it, and types "b"."""
    return ["0101010004010174016100", attribute, "01010103840102016200"]


def after_edits(node, updates):
    """The document of the next editor, which must equal the stored one."""

    async def work():
        endpoint = yjs.Endpoint(node, authorize=by_query)
        writer = Client(endpoint)
        await until(lambda: writer.is_synced)
        for update in updates:
            writer.send(wire.SYNC, wire.UPDATE, bytes.fromhex(update))
        await writer.leave()
        assert writer.closed is None
        late = Client(endpoint)
        await until(lambda: late.is_synced)
        await late.leave()
        return late.doc.get("t", type=pycrdt.Text).diff()

    seen = asyncio.run(work())
    assert yjs.load(node, "doc").get("t", type=pycrdt.Text).diff() == seen
    return seen


@pytest.mark.parametrize("wanted", CUTS, ids=["replace", "insert"])
def test_an_edit_inside_an_emoji_garbles_only_that_as_in_yjs(node, wanted):
    assert after_edits(node, CUTS[wanted]) == [(wanted, None)]


@pytest.mark.parametrize("wanted", CUTS, ids=["replace", "insert"])
def test_an_edit_inside_an_emoji_may_be_saved_in_any_order(node, wanted):
    for number, updates in enumerate(itertools.permutations(CUTS[wanted])):
        for update in updates:
            yjs.save(node, str(number), bytes.fromhex(update))
        assert str(yjs.load(node, str(number)).get("t", type=pycrdt.Text)) == wanted, updates


@pytest.mark.parametrize(("update", "value"), [(HALF_AS_ATTRIBUTE, "\ufffd"), (LARGE_ATTRIBUTE, 1e19)], ids=["half", "large"])
def test_a_program_reads_the_nearest_value_of_an_attribute_that_pycrdt_refuses(node, update, value):
    for one in around(update):
        yjs.save(node, "doc", bytes.fromhex(one))
    assert yjs.load(node, "doc").get("t", type=pycrdt.Text).diff() == [("a", {"k": value}), ("b", None)]


# What Yjs 13.6.33 writes for a new item of the client 7, and for the value in it.
IN_MAP, IN_TEXT = b"\1\1\7\0\x28\1\1m\1k\1", b"\1\1\7\0\5\1\1t"
WRITTEN = {
    "BigInt": (IN_MAP, b"\x7a" + (123).to_bytes(8)),
    "minus zero": (IN_MAP, b"\x7d\x40"),
    "nested": (IN_MAP, b"\x76\1\1a\x75\2\x7a" + (123).to_bytes(8) + b"\x7d\x40"),
    "embed": (IN_TEXT, wire.encoded(b'{"e":0.9999999999999999}')),
    "large number": (IN_TEXT, wire.encoded(b'{"e":10000000000000000000}')),
    "half an emoji": (IN_TEXT, wire.encoded(b'{"e":"\\ud83d"}')),
    "format": (b"\1\1\7\0\6\1\1t\1k", wire.encoded(b"0.9999999999999999")),
    "subdocument": (b"\1\1\7\0\x29\1\1m\1k", b"\1g\x76\2\x08autoLoad\x78\4meta\x76\1\1a\x7d\1"),
    "hook": (b"\1\1\7\0\7\1\1x", b"\5\2hk"),
}


class Recorder(Client):
    """It only keeps the bytes that it gets."""

    def apply(self, update):
        pass


@pytest.mark.parametrize("kind", WRITTEN)
def test_editors_get_a_value_as_it_was_written(node, kind):
    async def next_editor():
        late = Recorder(yjs.Endpoint(node, authorize=by_query))
        await until(lambda: late.is_synced)
        await late.leave()
        return late.received[0]

    async def work():
        endpoint = yjs.Endpoint(node, authorize=by_query)
        writer, near, far = Recorder(endpoint), Recorder(endpoint), Recorder(yjs.Endpoint(node, authorize=by_query))
        await until(lambda: writer.is_synced and near.is_synced and far.is_synced)
        writer.send(wire.SYNC, wire.STEP_2, update)
        await until(lambda: len(near.received) == len(far.received) == 2)
        assert near.received[1] == far.received[1] == await next_editor() == update
        for _ in range(100):
            writer.text += "x"
        for one in writer, near, far:
            await one.leave()
        assert len(node.open(yjs.Document, "doc").updates) < 64
        assert update[2:-1] in await next_editor()

    update = b"".join(WRITTEN[kind]) + b"\0"
    asyncio.run(work())
    copy = yjs.load(node, "doc")
    del copy.get("text", type=pycrdt.Text)[1:]
    yjs.save(node, "doc", copy.get_update())
    assert (text_at(node), len(node.open(yjs.Document, "doc").updates)) == ("x", 1)
    assert update[2:-1] in asyncio.run(next_editor())


@pytest.mark.parametrize(
    "bad",
    [IN_TEXT + b'\5{"e":', IN_TEXT + b'\3"\xff"', IN_MAP + b"\x75\1\x77\1\xff", IN_MAP + b"\x75\1\7"],
)
def test_a_value_at_which_editors_would_throw_is_refused(node, bad):
    with pytest.raises(ValueError, match="no valid update"):
        yjs.save(node, "doc", bad + b"\0")
    assert not node.all(yjs.Document).count()


def test_updates_reach_an_editor_whole_in_any_order(node):
    """pycrdt alone forgets the last letter if the second comes last."""

    async def work(name, order):
        endpoint = yjs.Endpoint(node, authorize=by_query)
        writer, reader = Client(endpoint, name=name), Client(endpoint, name=name)
        await until(lambda: reader.is_synced)
        for update in order:
            writer.send(wire.SYNC, wire.UPDATE, update)
        await writer.leave()
        await until(lambda: str(reader.text) == "bc" and dict(reader.doc.get("m", type=pycrdt.Map)) == {"x": 1})
        await reader.leave()

    doc, updates = pycrdt.Doc(), []
    text, values = doc.get("text", type=pycrdt.Text), doc.get("m", type=pycrdt.Map)
    subscription = doc.observe(lambda event: updates.append(event.update))
    text += "a"
    text += "b"
    values["x"] = 1
    text += "c"
    del text[0]
    doc.unobserve(subscription)
    for number, order in enumerate(itertools.permutations(updates)):
        asyncio.run(work(str(number), order))
        assert str(yjs.load(node, str(number)).get("text", type=pycrdt.Text)) == "bc"
    yjs.save(node, "doc", pycrdt.merge_updates(updates[0], *updates[2:]))
    assert text_at(node) == ""
    yjs.save(node, "early", pycrdt.merge_updates(updates[0], updates[3]))
    assert str(yjs.load(node, "early").get("text", type=pycrdt.Text)) == "a"


def test_pycrdt_gets_no_item_before_its_causes(node, monkeypatch):
    """It may leave a hole in its Doc otherwise, which loses content at the next compaction."""

    def apply_and_check(doc, update):
        apply(doc, update)
        assert pycrdt.get_update(update, doc.get_state()).startswith(b"\0")

    chance, writers, updates = random.Random(3), [pycrdt.Doc(client_id=k) for k in (1, 2, 3)], []
    for number in range(60):
        doc = chance.choice(writers)
        state = doc.get_state()
        if number % 4:
            edit(doc.get("text", type=pycrdt.Text), chance)
        else:
            doc.get("m", type=pycrdt.Map)[str(number)] = number
        updates.append(doc.get_update(state))
        for one in writers:
            one.apply_update(updates[-1])
    chance.shuffle(updates)
    apply = pycrdt.Doc.apply_update
    monkeypatch.setattr(pycrdt.Doc, "apply_update", apply_and_check)
    for update in updates:
        yjs.save(node, "doc", update)
    assert text_at(node) == str(writers[0].get("text", type=pycrdt.Text))


def name_at(node, app, path, root_path):
    """The name that `authorize` gets, or else the close code."""

    async def work():
        client = Client(lambda scope, *rest: served(scope | {"path": path, "root_path": root_path}, *rest))
        await client.task
        return names[0] if names else client.closed

    names = []
    served = app(yjs.Endpoint(node, authorize=lambda _, name: names.append(name)))
    return asyncio.run(work())


@pytest.mark.parametrize("name", ["notes", "yjs/notes", "api/a/", "apiary"])
@pytest.mark.parametrize("root_path", ["", "/", "/api", "/api/", "/a/api", "/y"])
@pytest.mark.parametrize("is_stripped", [True, False])
def test_a_name_is_the_path_behind_the_mount_point(node, name, root_path, is_stripped):
    def app(endpoint):
        return routing.Router([routing.Mount("/yjs", endpoint)])

    routing = pytest.importorskip("starlette.routing")
    assert name_at(node, app, ("" if is_stripped else root_path) + f"/yjs/{name}", root_path) == name


@pytest.mark.parametrize(
    ("root_path", "path", "wanted"),
    [
        ("/api", "/api/notes", "notes"),
        ("/api/", "/api/notes", "notes"),
        ("/api", "/apiary", "apiary"),
        ("/api", "/api", 4404),
        ("/api/yjs", "/yjs/notes", 4404),  # "notes" if "/yjs" is a mount point, and "yjs/notes" if not
    ],
)
def test_a_name_without_starlette(node, root_path, path, wanted):
    assert name_at(node, lambda endpoint: endpoint, path, root_path) == wanted


def test_an_editor_gets_a_document_that_is_far_above_the_limit(node):
    async def work():
        editor = Client(yjs.Endpoint(node, authorize=by_query, max_bytes=1000))
        await until(lambda: editor.is_synced or editor.closed)
        assert len(editor.text) == 10_000

    change(node, append="x" * 10_000)
    asyncio.run(work())


SAMPLES = [bytes.fromhex(one) for one in (*itertools.chain(*CUTS.values()), HALF_AS_ATTRIBUTE, LARGE_ATTRIBUTE)]
SAMPLES += [item + value + b"\0" for item, value in WRITTEN.values()]
DAMAGED = st.builds(
    lambda update, at, gap, noise: update[:at] + noise + update[at + gap :],
    st.sampled_from(SAMPLES), st.integers(0, 40), st.integers(0, 2), st.binary(max_size=9),
)
ROOT = b"\1\1\1\0%c\1\1t"  # one struct of this kind
WORDS = st.text("aé😀\\\"", max_size=5)
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**53), 2**53) | st.floats(-1e9, 1e9) | WORDS,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(WORDS, inner, max_size=3),
    max_leaves=5,
)
steadily = settings(deadline=None, derandomize=True, database=None, suppress_health_check=list(HealthCheck))


@settings(steadily, max_examples=300)
@given(st.binary() | st.sampled_from(SAMPLES) | DAMAGED)
@example(b"\xff" * 7 + b"\x7f" + b"\0" * 30)  # countless clients
@example(ROOT % 8 + wire.encoded(2**55) + b"\x7b" * 30)  # countless values
@example(ROOT % 8 + b"\1" + b"\x75\1" * 5000)  # deep arrays
@example(ROOT % 5 + wire.encoded(b"[" * 5000 + b"1" * 19, 0))
@example(ROOT % 5 + wire.encoded(b"1" * 5000, 0))
@example(ROOT % 5 + wire.encoded(b"1" * 400, 0))
def test_any_bytes_are_refused_or_come_back_from_their_masks(update):
    with contextlib.suppress(ValueError):
        Scan(update, masks=False)
    try:
        scan = Scan(update, masks=True)
    except ValueError:
        return
    assert unmasked(scan.mended) == update


@settings(steadily, max_examples=50)
@given(st.lists(st.tuples(WORDS, VALUES), min_size=1, max_size=4))
def test_the_updates_of_pycrdt_are_read_whole(edits):
    doc, updates = pycrdt.Doc(client_id=2), []
    text, shapes, xml = doc.get("t", type=pycrdt.Text), doc.get("m", type=pycrdt.Map), doc.get("x", type=pycrdt.XmlFragment)
    subscription = doc.observe(lambda event: updates.append(event.update))
    for word, value in edits:
        text.insert(0, f"a{word}", {"k": value})
        text.insert_embed(0, {"k": value})
        del text[:2]
        shapes[word] = pycrdt.Array([value, word.encode(), pycrdt.Text(word)])
        xml.children.append(pycrdt.XmlElement("p", {"k": word}))
    doc.unobserve(subscription)
    for update in *updates, doc.get_update():
        scan = Scan(update, masks=True)
        assert scan.at == len(update)
        assert Scan(update, masks=False).mended == unmasked(scan.mended) == update
