"""One call while it is drawn, and the outcomes that are right for it."""

import contextlib

import dunlin

SPACES = ["main", "red", "blue"]
REFUSALS = (TypeError, ValueError, LookupError, dunlin.BadCall, dunlin.Taken)


class Choices:
    """`random` comes from Hypothesis, which shrinks each choice towards the first option."""

    def __init__(self, random):
        self.random = random

    def pick(self, options):
        options = list(options)
        return options[self.random.randrange(len(options))]

    def one_in(self, count):
        return self.random.randrange(count) == count - 1

    def some(self, options):
        return [one for one in options if self.one_in(2)]

    def times(self, least, most):
        return range(self.random.randint(least, most))


class Step(Choices):
    """A call must succeed, unless the code that draws its arguments calls `must_raise` or `may_raise`."""

    def __init__(self, random, space="main", *, is_transactional=False, is_plain=False):
        """With `is_plain`, each value is valid, and has its usual form."""
        super().__init__(random)
        self.space = space
        self.is_transactional = is_transactional
        self.is_plain = is_plain
        self.setup = []  # statements that run before the call
        self.errors = ()  # the call may raise these
        self.must_fail = False
        self.result = None  # a field type, and the value that the statement must leave in `r`
        self._has_mistake = not is_plain and self.one_in(4)

    def must_raise(self, *errors):
        self.must_fail = True
        self.may_raise(*errors)

    def may_raise(self, *errors):
        self.errors += errors or REFUSALS

    def makes_mistake(self):
        """True at most once, so that one mistake does not hide another."""
        if self._has_mistake and not self.is_plain and self.one_in(2):
            self._has_mistake = False
            return True
        return False

    def varies(self):
        return not self.is_plain and self.one_in(4)

    @contextlib.contextmanager
    def plain_if(self, is_wanted):
        """For a value that is only looked for. A bad one is not found, and need not be refused."""
        before = self.is_plain
        self.is_plain = before or is_wanted
        yield
        self.is_plain = before

    @contextlib.contextmanager
    def without_mistakes(self):
        before, self._has_mistake = self._has_mistake, False
        yield
        self._has_mistake = before

    def other_space(self):
        return self.pick(name for name in SPACES[1:] if name != self.space)

    def named(self, expression):
        """Evaluates it before the call, and so outside of a transaction or a method."""
        name = f"v{len(self.setup)}"
        self.setup.append(f"{name} = {expression}")
        return name

    def stand_in(self, space, cls, key):
        """An existing object, its snapshot or a reference to it."""
        form = self.pick(["dunlin.ref({})", "{}", "dunlin.snapshot({})"])
        return self.named(form.format(f"{space}.get({cls}, {key!r})"))

    def several(self, texts):
        form = self.pick(["[{}]", "iter([{}])", "tuple([{}])", "(one for one in [{}])"])
        return form.format(", ".join(texts))
