"""The calls. Each rule draws one, works out its result in the model, runs it, and compares."""

import collections
import contextlib
from datetime import datetime

import dunlin
from hypothesis import note, reject
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from . import fields, queries, values
from .classes import Program
from .cluster import MEMORY, Cluster
from .fields import keywords
from .step import SPACES, Choices, Step

RANDOM = st.randoms(use_true_random=False)


class Machine(RuleBasedStateMachine):
    def __init__(self, address):
        super().__init__()
        self.address, self.cluster = address, None
        self.model = {}  # the states of the objects, by their space and class, and then by their key
        self.known_classes = set(dunlin._object.classes)

    @initialize(random=RANDOM)
    def draw_classes(self, random):
        try:
            self.program = program = Program(random)
            note(program.source + "".join(cls.source() for cls in program.stored))
            self.start_cluster()
        except dunlin.BadType as refusal:
            if "Mutable" in str(refusal):  # instead of refusing each change inside it
                reject()
            raise
        for space in SPACES:
            for name in "User", "Pet":
                for key in program.keys[:2]:
                    self.site.names[space].create(program.names[name], key, home=space)
            self.model |= {(space, cls): {} for cls in program.stored if space == "main" or not cls.is_sharded}
        for place in self.model:  # so that equal keys exist from the start
            for key in program.keys[:2]:
                self.create_one(*self.draw_step(random, place, is_plain=True), key)

    def start_cluster(self):
        self.cluster = Cluster(self.program, self.address)
        [self.site] = self.cluster.sites

    def teardown(self):
        if self.cluster:
            self.cluster.close()
        dunlin._object.classes -= set(dunlin._object.classes) - self.known_classes

    # ---- drawing and running a call

    def draw_step(self, random, place=None, **options):
        """Returns the step, its class, and a copy of the model's objects there, which the rule changes."""
        space, cls = place or Choices(random).pick(self.model)
        return Step(random, space, is_transactional=cls.is_transactional, **options), cls, dict(self.model[space, cls])

    def attempt(self, step, statement, site=None):
        """Returns whether dunlin has taken the call, and its result."""
        try:
            result = (site or self.site).run([*step.setup, statement])
        except step.errors as refusal:
            note(f"#  {refusal!r}")
            return False, None
        assert not step.must_fail, "this call must be refused"
        return True, result

    def write(self, step, cls, statement, objects):
        """`objects` are those of the class and the space after the call."""
        expect_unique(step, cls, objects)
        is_taken, result = self.attempt(step, statement)
        if is_taken:
            self.model[step.space, cls] = objects
        self.compare(step.space, cls)
        return is_taken, result

    def read(self, step, expression, expected, view=lambda result: result):
        is_taken, result = self.attempt(step, f"r = {expression}")
        assert not is_taken or view(result) == expected, f"it gave {view(result)!r}, and not {expected!r}"

    def draw_target(self, step, cls, key):
        """An argument for `update` or `erase` that stands for this object, or for its namesake in another space."""
        space = step.other_space()
        if key in self.model.get((space, cls), ()) and step.makes_mistake():
            step.must_raise()
        else:
            space = step.space
        return step.named(step.pick(["{}", "dunlin.snapshot({})"]).format(f"{space}.get({cls.hint}, {key!r})"))

    def draw_new_key(self, step, cls, key, objects):
        if step.makes_mistake():
            step.must_raise()
            return step.stand_in(step.space, "Pet", self.program.keys[0])
        return queries.draw_key(step, cls, key, objects)

    # ---- writes

    def create_one(self, step, cls, objects, key):
        texts, state = cls.give_fields(step)
        if key in objects:
            step.must_raise(dunlin.Taken)
        form = step.pick(["{}", "id={}"]).format(self.draw_new_key(step, cls, key, objects))
        call = called(step, step.space, "create", f"{cls.hint}, {form}, {keywords(texts)}")
        is_taken, result = self.write(step, cls, f"r = {call}", objects | {key: state})
        assert not is_taken or (result.id, cls.view(result)) == (key, cls.view(state))

    @rule(random=RANDOM)
    def create(self, random):
        step, cls, objects = self.draw_step(random)
        self.create_one(step, cls, objects, step.pick(reversed(self.program.keys)))

    @rule(random=RANDOM)
    def create_without_a_key(self, random):
        step, cls, objects = self.draw_step(random)
        texts, state = cls.give_fields(step)
        expect_unique(step, cls, objects | {None: state})
        call = called(step, step.space, "create", f"{cls.hint}, {keywords(texts)}")
        is_taken, key = self.attempt(step, f"r = {call}.id")
        if is_taken:
            assert key not in objects
            self.model[step.space, cls] = objects | {key: state}
        self.compare(step.space, cls)

    @rule(random=RANDOM)
    def get_or_create(self, random):
        step, cls, objects = self.draw_step(random)
        key = step.pick(self.program.keys)
        key_text = self.draw_new_key(step, cls, key, objects)
        with unless_needed(step, is_needed=key not in objects):
            text, state = cls.give(step)
        call = called(step, step.space, "get_or_create", f"{cls.hint}, {key_text}, defaults={text}")
        after = objects | {key: objects.get(key, state)}
        is_taken, result = self.write(step, cls, f"r = {call}", after)
        assert not is_taken or (cls.view(result[0]), result[1]) == (cls.view(after[key]), key not in objects)

    @rule(random=RANDOM)
    def write_many(self, random):
        """The rows before a refused one stay, so only the last row may be refused."""
        step, cls, objects = self.draw_step(random)
        name = step.pick(["create_many", "create_missing", "update_many", "erase_many"])
        keys = step.some(self.program.keys if name.startswith("create") else objects)
        rows, count, before = [], 0, objects
        for key in keys:
            before, objects = objects, dict(objects)
            count += name != "create_missing" or key not in objects
            rows.append(self.draw_row(step, cls, objects, key, name))
            expect_unique(step, cls, objects)
            if step.errors:
                break
        self.model[step.space, cls] = before
        arguments = f"{cls.hint}, " * name.startswith("create") + step.several(rows)
        is_taken, result = self.write(step, cls, f"r = {called(step, step.space, name, arguments)}", objects)
        assert not is_taken or result == count

    def draw_row(self, step, cls, objects, key, name):
        if name == "erase_many":
            del objects[key]
            return self.draw_target(step, cls, key)
        if name == "update_many":
            texts, objects[key] = draw_update(step, cls, objects[key])
            return f"({self.draw_target(step, cls, key)}, dict({keywords(texts)}))"
        if key in objects and name == "create_many":
            step.must_raise(dunlin.Taken)
        key_text = self.draw_new_key(step, cls, key, self.model[step.space, cls])
        with unless_needed(step, is_needed=key not in objects):
            texts, state = cls.give_fields(step)
        objects.setdefault(key, state)
        return f"dict(id={key_text}, {keywords(texts)})"

    @rule(random=RANDOM)
    def update(self, random):
        step, cls, objects = self.draw_step(random)
        if objects:
            key = step.pick(objects)
            texts, state = draw_update(step, cls, objects[key])
            call = called(step, step.space, "update", f"{self.draw_target(step, cls, key)}, {keywords(texts)}")
            is_taken, result = self.write(step, cls, f"r = {call}", objects | {key: state})
            assert not is_taken or cls.view(result) == cls.view(state)

    @rule(random=RANDOM)
    def write_back(self, random):
        step, cls, objects = self.draw_step(random)
        if objects:
            key = step.pick(objects)
            statement, state = draw_write_back(step, cls, key, objects[key])
            self.write(step, cls, statement, objects | {key: state})

    @rule(random=RANDOM)
    def erase(self, random):
        step, cls, objects = self.draw_step(random)
        if objects:
            key = step.pick(objects)
            del objects[key]
            self.write(step, cls, called(step, step.space, "erase", self.draw_target(step, cls, key)), objects)

    @rule(random=RANDOM)
    def change_fields(self, random):
        place = Choices(random).pick(self.model)
        for _ in range(8):
            step, cls, objects = self.draw_step(random, place)
            if not objects:
                return
            key = step.pick(objects)
            statement, state = cls.change(step, "x", objects[key])
            step.setup.append(f"x = {step.space}.get({cls.hint}, {key!r})")
            is_taken, result = self.write(step, cls, enclosed(step, cls, statement), objects | {key: state})
            if is_taken and step.result:
                of, expected = step.result
                assert of.view(result) == of.view(expected)

    @rule(random=RANDOM)
    def open_and_write(self, random):
        step, cls, objects = self.draw_step(random)
        key = step.pick(reversed(self.program.keys))
        text, at = cls.fields["at"].give(step)
        if cls.is_sharded or cls.is_transactional:
            step.must_raise(dunlin.BadCall)
        if key not in objects and cls.needs_create:
            step.must_raise(dunlin.NotFound)
        state = objects[key] if key in objects else fields.begin(step, cls)
        call = called(step, step.space, "open", f"{cls.hint}, {self.draw_new_key(step, cls, key, objects)}")
        self.write(step, cls, f"{call}.at = {text}", objects | {key: state | {"at": at}})

    # ---- reads

    @rule(random=RANDOM)
    def look_up(self, random):
        step, cls, objects = self.draw_step(random)
        key, space = step.pick(self.program.keys), step.other_space()
        if key in self.model.get((space, cls), ()) and step.one_in(5):  # a reference is read in its own space
            step.may_raise()
            text, objects = step.stand_in(space, cls.hint, key), self.model[space, cls]
        else:
            text = self.draw_new_key(step, cls, key, objects)
        name = step.pick(["get", "load", *["open", "open_many"] * (not cls.is_sharded)])
        if name == "get" and key not in objects:
            step.must_raise(dunlin.NotFound)
        argument = text if name in ("get", "open") else step.several([text])
        call = called(step, step.space, name, f"{cls.hint}, {argument}")
        found = {"load": "list({}.values())", "open_many": "{}"}.get(name, "[{}]").format(call)
        expected = [(key, cls.view(objects[key]))] if key in objects else []
        self.read(step, found, expected, lambda some: [(one.id, cls.view(one)) for one in some if dunlin.exists(one)])

    @rule(random=RANDOM)
    def get_by_a_unique_value(self, random):
        step, cls, objects = self.draw_step(random)
        for name in cls.unique:
            for key in [key for key, state in objects.items() if state[name] is not None]:
                value = f"{step.space}.get({cls.hint}, {key!r}).{name}"
                self.read(step, called(step, step.space, "get", f"{cls.hint}, {name}={value}") + ".id", key)

    @rule(random=RANDOM)
    def follow_a_reference(self, random):
        step, cls, objects = self.draw_step(random)
        references = [
            (f"{step.space}.get({cls.hint}, {key!r})", name, state[name])
            for key, state in objects.items()
            for name, field in cls.fields.items()
            if field.is_value and isinstance(field.scalar, values.Reference) and state[name]
        ]
        if references:
            source, name, target = step.pick(references)
            reference = step.pick(["{}.{}", "dunlin.snapshot({}).{}"]).format(source, name)
        else:
            target = self.program.keys[0]
            reference = f"dunlin.ref({step.space}.get(User, {target!r}))"
        reader = step.pick(SPACES)
        if reader != step.space:
            step.may_raise()
        form = step.pick(["{}.get({})", "{}.get(User, {})", "{}.load([{}]).popitem()[1]"])
        self.read(step, form.format(reader, reference), (step.space, target), lambda user: (user.home, user.id))

    @rule(random=RANDOM)
    def query(self, random):
        step, cls, objects = self.draw_step(random)
        query, keys = queries.draw_query(step, cls, objects, self.program.keys)
        self.read(step, called(step, query, "count", ""), len(keys))
        self.read(step, called(step, query, "exists", ""), bool(keys))
        expected = {key: cls.view(objects[key]) for key in keys}
        for call in called(step, query, "page", ""), f"list({query}.objects())":
            self.read(step, call, expected, lambda found: {one.id: cls.view(one) for one in found})

    @rule(random=RANDOM)
    def page(self, random):
        step, cls, objects = self.draw_step(random)
        query, keys = queries.draw_query(step, cls, objects, self.program.keys)
        name = step.pick(name for name, one in reversed(cls.fields.items()) if one.is_value and one.of.has_order)
        field, sign = cls.fields[name], step.pick(["", "-"])
        query += "" if field.is_indexed else ".scan()"
        ordered = f"{query}.order_by('{sign}{name}')"
        expected = list(map(str, queries.in_order(objects, keys, field, name, descending=bool(sign))))
        self.read(step, f"all_pages({ordered}, {step.pick([1, 2, 3])})", expected)
        self.read(step, f"[row.key for row in {ordered}.skip(1).limit(2).rows()]", expected[1:3])
        for end, at in [("first", 0), ("last", -1)] * bool(keys):
            self.read(step, called(step, ordered, end, ""), expected[at], dunlin.key)
        counts = collections.Counter(field.of.rank(objects[key][name]) for key in keys)
        self.read(step, f"{query}.count_by({name!r})", sorted(counts.values()), lambda rows: sorted(n for _, n in rows))
        if present := [objects[key][name] for key in keys if objects[key][name] is not None]:
            self.read(step, f"{query}.max({name!r})", field.view(max(present, key=field.of.rank)), field.view)

    @rule(random=RANDOM)
    def write_by_a_query(self, random):
        step, cls, objects = self.draw_step(random)
        query, keys = queries.draw_query(step, cls, objects, self.program.keys)
        if step.one_in(4):
            call = called(step, query, "erase", "")
            objects = {key: state for key, state in objects.items() if key not in keys}
        else:
            name = step.pick(cls.fields)
            with unless_needed(step, is_needed=bool(keys)):
                text, new = cls.fields[name].give(step)
            errors = step.errors
            for key in keys:
                objects[key] = objects[key] | {name: cls.fields[name].update_field(step, objects[key][name], new)}
            expect_unique(step, cls, objects)
            if len(keys) > 1 and step.errors != errors:  # it may be refused after some objects, which then stay changed
                return
            if name in cls.unique and name in query:
                step.may_raise(dunlin.BadCall)
            call = called(step, query, "update", f"{name}={text}")
        is_taken, count = self.write(step, cls, f"r = {call}", objects)
        assert not is_taken or count == len(keys)

    # ---- what happens to the nodes

    @rule(random=RANDOM)
    def restart_evict_or_move(self, random):
        """One rule for the slow events, so that they are rare."""
        choices = Choices(random)
        choices.pick([self.evict, self.restart, self.use_other_node, self.use_other_node, self.move_by_export])(choices)
        self.compare_all()

    def restart(self, _):
        self.cluster.restart(self.site)

    def evict(self, choices):
        space, cls = choices.pick(self.model)
        ballast, count = "ShardedBallast" if cls.is_sharded else "Ballast", 60 if cls.is_sharded else 30
        fill = f"{space}.create({ballast}, load=bytes({MEMORY // 20})); {space}.receipt().saved()"
        self.site.run([f"for _ in range({count}): {fill}", f"{space}.all({ballast}).erase()"])

    def use_other_node(self, _):
        if len(self.cluster.sites) == 1:
            self.cluster.add_site()
        self.cluster.settle()
        self.site = next(site for site in self.cluster.sites if site is not self.site)

    def move_by_export(self, choices):
        """A new cluster imports an export. On the way, the times in `at` get nanoseconds, as those of C++ have."""
        rows = self.cluster.export_rows()
        exported = {(row.get("space", "main"), row["type"], row["key"]): row["value"] for row in rows}
        for (space, cls), objects in self.model.items():
            for key, state in objects.items():
                value = exported["shards" if cls.is_sharded else space, cls.hint, str(key)]
                at = values.Precise.combine(state["at"].date(), state["at"].timetz())
                at.nanoseconds = choices.pick([0, 1, 789])
                value["at"] = with_nanoseconds(value.get("at", 0), at.nanoseconds)
                objects[key] = state | {"at": at}
                note(f"# {space} {cls.hint} {key!r} is exported, and imported with at={value['at']}")
        self.cluster.close()
        self.start_cluster()
        self.cluster.import_rows(rows)

    def mergeable_objects(self):
        """Those that a node can change while it is alone."""
        return [
            ((space, cls), key)
            for (space, cls), objects in self.model.items()
            for key in objects
            if not (cls.is_transactional or cls.is_sharded or cls.unique)
        ]

    @precondition(lambda self: len(self.cluster.sites) == 2 and self.mergeable_objects())
    @rule(random=RANDOM)
    def write_at_both_nodes(self, random):
        place, key = Choices(random).pick(self.mergeable_objects())
        step, cls, objects = self.draw_step(random, place, is_plain=True)
        state = objects[key]
        lists = [name for name, one in cls.fields.items() if isinstance(one, fields.List) and len(state[name]) > 1]
        if lists and step.one_in(2):
            self.swap_at_both_nodes(step, cls, key, step.pick(lists))
            return
        if step.one_in(2):
            statement, objects[key] = draw_write_back(step, cls, key, state)
        else:  # both edits of a text would stay
            names = [name for name, one in cls.fields.items() if not one.has_text]
            texts, objects[key] = draw_update(step, cls, state, names)
            statement = f"{step.space}.update({step.space}.get({cls.hint}, {key!r}), {keywords(texts)})"
        outcomes = self.cluster.apart(lambda site: self.attempt(step, statement, site)[0])
        if any(outcomes):
            self.model[place] = objects
        self.compare_all()

    def swap_at_both_nodes(self, step, cls, key, name):
        """Any order is right, but no element may be lost."""
        of, state = cls.fields[name].of, self.model[step.space, cls][key]
        step.may_raise()
        step.setup.append(f"x = {step.space}.get({cls.hint}, {key!r})")
        positions = range(1, len(state[name]))
        self.cluster.apart(lambda site: self.attempt(step, fields.swap(f"x.{name}", 0, step.pick(positions)), site))
        before = list(map(of.view, state[name]))
        after = list(map(of.view, self.site.run([*step.setup, f"r = x.{name}"])))
        assert all(0 < before.count(one) <= after.count(one) for one in before + after), f"{before} has become {after}"
        self.model[step.space, cls][key] = state | {name: [state[name][before.index(one)] for one in after]}

    # ---- the comparison

    @rule()
    def compare_all(self):
        for place in self.model:
            self.compare(*place)

    def compare(self, space, cls):
        objects, at, of = self.model[space, cls], self.site.names[space], self.site.names[cls.hint]
        found, expected = sorted(at.all(of)), sorted(map(str, objects))
        assert found == expected, f"{space} has the {cls.hint} objects {found}, and not {expected}"
        for key, state in objects.items():
            stored, expected = at.get(of, key), cls.view(state)
            for found in cls.view(stored), cls.view(dunlin.plain(stored)):
                wrong = {name: (found[name], one) for name, one in expected.items() if found[name] != one}
                assert not wrong, f"{space} {cls.hint} {key!r}, in dunlin and in the model: {wrong}"


def enclosed(step, cls, statement):
    """Puts a change of `x` into a method, a transaction or an atomic. An exception may then undo it."""
    if cls.is_sharded and not cls.is_transactional:
        return f"x.change({statement!r})"
    if not cls.is_transactional and not step.one_in(4):
        return statement
    if step.one_in(5):
        statement += "; 1 / 0"
        step.must_raise(ZeroDivisionError)
    if not cls.is_transactional:
        return f"with {step.space}.atomic(): {statement}"
    return step.pick(["x.change({!r})", "main.transact(lambda: exec({!r}, globals()))"]).format(statement)


def with_nanoseconds(exported, nanoseconds):
    """An export has a time as a number of nanoseconds, or as text."""
    if isinstance(exported, int):
        return exported // 1000 * 1000 + nanoseconds
    return f"{datetime.fromisoformat(exported):%Y-%m-%dT%H:%M:%S.%f}{nanoseconds:03}Z"


def called(step, receiver, name, arguments):
    """The source text of a call, or of its twin for asyncio."""
    return f"wait({receiver}.a{name}({arguments}))" if step.one_in(4) else f"{receiver}.{name}({arguments})"


@contextlib.contextmanager
def unless_needed(step, *, is_needed):
    """A call need not check the values that it does not store."""
    must_fail = step.must_fail
    yield
    if not is_needed:
        step.must_fail = must_fail


def expect_unique(step, cls, objects):
    for name in cls.unique:
        held = [cls.fields[name].view(state[name]) for state in objects.values() if state[name] is not None]
        if len(set(held)) < len(held):
            step.must_raise(dunlin.Taken)


def draw_update(step, cls, state, names=None):
    """Returns the source text of one or two fields by their names, and the state afterwards."""
    texts, state = {}, dict(state)
    for name in dict.fromkeys(step.pick(names or cls.fields) for _ in step.times(1, 2)):
        texts[name], new = cls.fields[name].give(step)
        state[name] = cls.fields[name].update_field(step, state[name], new)
    return texts, state


def draw_write_back(step, cls, key, state):
    """Returns the statement, and the state afterwards. A time from plain() lacks its nanoseconds."""
    target = step.named(f"{step.space}.get({cls.hint}, {key!r})")
    form = step.pick(["dunlin.plain({})[{!r}]", "{}.{}", "dunlin.snapshot({}).{}"])
    values = keywords({name: form.format(target, name) for name in cls.fields})
    if "plain" in form and hasattr(state["at"], "nanoseconds"):
        state = state | {"at": state["at"].replace()}
    return f"{step.space}.update({target}, {values})", state
