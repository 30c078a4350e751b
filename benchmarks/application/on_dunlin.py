"""The application on dunlin, with default options: on_dunlin.py FOLDER"""

import gc
import os
import subprocess
import sys
import threading
import time
from pathlib import Path

import _dunlin_command
import dunlin
from calls import Calls
from dunlin import Indexed, Ref, Unique

FOLDER = sys.argv[1]
node = dunlin.Node(data=FOLDER)


@node.declare
class User(dunlin.Object):
    email: Unique[str]
    name: str
    followers: Indexed[dunlin.Set[str]]


@node.declare
class Article(dunlin.Object):
    slug: Unique[str]
    author: Ref[User]
    title: str
    body: str
    created: Indexed[int]
    views: dunlin.Counter


@node.declare
class Comment(dunlin.Object):
    article: Ref[Article] = dunlin.field(cascade=True)
    text: str


@node.declare
class Note(dunlin.Object):
    email: str
    name: str


class Task(dunlin.Object):
    owner: Indexed[int]
    state: int
    hours: int


def tool(command: str, *arguments: str) -> None:
    program = Path(_dunlin_command.__file__).with_name("dunlin")
    subprocess.run([program, command, FOLDER, *arguments], check=True, stdout=subprocess.DEVNULL)


class Probe(threading.Thread):
    """Keeps calling the node, and notes the most CPU time that the node's thread or the main one has used between two calls."""

    longest = 0.0
    goes_on = True

    def run(self) -> None:
        clocks = [~int(one) << 3 | 6 for one in os.listdir("/proc/self/task")[:2]]  # as pthread_getcpuclockid(3)
        sys.setswitchinterval(0.0005)
        while self.goes_on:
            before = {one: time.clock_gettime(one) for one in clocks}
            time.sleep(0.0005)
            _ = node.is_ready
            self.longest = max(self.longest, *(time.clock_gettime(one) - before[one] for one in clocks))


class OnDunlin(Calls):
    def begin(self) -> None:
        gc.collect()  # the node of the run before
        node.start()

    def checkpoint(self) -> None:
        node.stop()

    def fill(self, users: str, articles: str) -> None:
        tool("import", users, "--type", "User")
        tool("import", articles, "--type", "Article")
        self.page(0)
        node.all(Article).where(author="u0").count()

    def create(self, _: int) -> None:
        node.create(Note, email=os.urandom(9).hex(), name="Ada")
        node.receipt().saved()

    def create_unique(self, _: int) -> None:
        node.create(User, email=os.urandom(9).hex(), name="Ada")
        node.receipt().saved()

    def by_key(self, k: int) -> None:
        assert node.get(Article, f"a{k}").body

    def by_slug(self, k: int) -> None:
        assert node.get(Article, slug=f"slug-{k}").body

    def view(self, k: int) -> None:
        node.get(Article, f"a{k}").views += 1
        node.receipt().saved()

    def page(self, k: int) -> None:
        found = node.all(Article).where(created__gte=k).order_by("created").without_total().limit(20).page()
        authors = node.load(a.author for a in found)
        assert len([(a.slug, a.title, a.created, authors[a.author].name) for a in found]) == 20

    def add_children(self, count: int) -> None:
        node.create(Article, "parent", slug="parent", author="u0", created=-1)
        for _ in range(count):
            node.create(Comment, article="parent", text="x" * 100)
        assert node.all(Comment).where(article="parent").count() == count

    def erase_parent(self) -> None:
        node.erase(node.get(Article, "parent"))
        while node.all(Comment).where(article="parent").without_total().limit(1).rows():
            time.sleep(0.1)

    def add_index(self) -> None:
        assert node.all(Article).where(author="u0").order_by("created").count()

    def export(self, path: str) -> None:
        tool("export", path, "--type", "Article")

    def backup(self, path: str) -> None:
        tool("backup", path)

    # ---- only on this side

    def publish(self, k: int) -> None:
        author = node.create(User, f"u{k}", email=f"{k}@example.org", name="Ada")
        node.create(Article, f"a{k}", slug=f"slug-{k}", author=author, title="Title", body="x" * 2000, created=k)

    def add_tasks(self, owner: int, count: int) -> None:
        node.create_many(Task, ({"owner": owner, "state": k % 5, "hours": k % 100} for k in range(count)))

    def filter(self, owner: int) -> None:
        assert node.all(Task).where(owner=owner, state=3).limit(100).rows()

    def sum(self, owner: int) -> None:
        assert node.all(Task).where(owner=owner).sum("hours", by="state")

    def add_followers(self, count: int) -> None:
        for first in range(0, count, 500):
            node.get(User, "u0").followers.update(os.urandom(18).hex() for _ in range(min(500, count - first)))
            node.receipt().saved()

    def like(self, _: int) -> None:
        node.get(User, "u0").followers.add(fan := os.urandom(18).hex())
        node.receipt().saved()
        assert node.all(User).where(followers=fan).count() == 1

    def grow(self, count: int) -> None:
        for k in range(count):
            node.ready()
            node.create(Note, email=str(k), name=os.urandom(5000).hex())

    def offer(self) -> None:
        self._jobs: list[dunlin.Job] = []
        node.queue("mails").work(spread=True)(lambda job: self._jobs.append(job))

    def push(self, _: int) -> None:
        node.queue("mails").push("")

    def jobs(self) -> int:
        return len(self._jobs)

    def begin_probe(self) -> None:
        self._probe = Probe(daemon=True)
        self._probe.start()

    def end_probe(self) -> float:
        self._probe.goes_on = False
        self._probe.join()
        return self._probe.longest


if __name__ == "__main__":
    OnDunlin().serve()
