"""The application without an ORM: on_sql.py FILE for SQLite, or on_sql.py URL for PostgreSQL"""

import csv
import os
import sqlite3
import subprocess
import sys
from typing import Any

import psycopg
from calls import Calls

PLACE = sys.argv[1]
TABLES = """
create table users(key text primary key, email text unique, name text);
create table note(key text primary key, email text, name text);
create table article(key text primary key, slug text unique, author text, title text, body text, created bigint, views bigint);
create table comment(key text primary key, article text references article on delete cascade, text text);
create index by_article on comment(article)"""
PAGE = "select a.*, u.* from article a join users u on u.key = author where created >= ? order by created limit 20"


class OnSql(Calls):
    db: Any

    def sql(self, text: str, *values: object) -> Any:
        return self.db.execute(text, values)

    def script(self, text: str) -> None:
        for one in text.split(";"):
            self.sql(one)

    def read_file(self, table: str, path: str) -> None:
        raise NotImplementedError

    def fill(self, users: str, articles: str) -> None:
        self.script(TABLES)
        self.read_file("users", users)
        self.read_file("article", articles)
        self.script("create index by_time on article(created); create index by_author on article(author); analyze")

    def create(self, _: int) -> None:
        self.sql("insert into note values (?, ?, 'Ada')", os.urandom(18).hex(), os.urandom(9).hex())

    def create_unique(self, _: int) -> None:
        self.sql("insert into users values (?, ?, 'Ada')", os.urandom(18).hex(), os.urandom(9).hex())

    def by_key(self, k: int) -> None:
        assert self.sql("select * from article where key = ?", f"a{k}").fetchall()[0][4]

    def by_slug(self, k: int) -> None:
        assert self.sql("select * from article where slug = ?", f"slug-{k}").fetchall()[0][4]

    def view(self, k: int) -> None:
        self.sql("update article set views = views + 1 where key = ?", f"a{k}")

    def page(self, k: int) -> None:
        assert len(self.sql(PAGE, k).fetchall()) == 20

    def add_children(self, count: int) -> None:
        self.script("begin; insert into article values ('parent', 'parent', 'u0', '', '', -1, 0)")
        for k in range(count):
            self.sql("insert into comment values (?, 'parent', ?)", f"{k:036}", "x" * 100)
        self.sql("commit")

    def erase_parent(self) -> None:
        self.sql("delete from article where key = 'parent'")

    def add_index(self) -> None:
        self.sql("create index by_author_and_time on article(author, created)")


class OnSqlite(OnSql):
    def begin(self) -> None:
        self.db = sqlite3.connect(PLACE, isolation_level=None)
        self.script("pragma journal_mode = wal; pragma synchronous = full; pragma foreign_keys = on")

    def checkpoint(self) -> None:
        self.db.close()

    def read_file(self, table: str, path: str) -> None:
        with open(path) as file:
            rows = csv.reader(file)
            self.sql("begin")
            self.db.executemany(f"insert into {table} values ({','.join('?' * len(next(rows)))})", rows)
            self.sql("commit")

    def export(self, path: str) -> None:
        with open(path, "w") as file:
            csv.writer(file).writerows(self.sql("select * from article"))

    def backup(self, path: str) -> None:
        self.db.backup(sqlite3.connect(path))


class OnPostgres(OnSql):
    def sql(self, text: str, *values: object) -> Any:
        return self.db.execute(text.replace("?", "%s"), values)

    def begin(self) -> None:
        self.db = psycopg.connect(PLACE, autocommit=True)

    def checkpoint(self) -> None:
        self.sql("checkpoint")

    def read_file(self, table: str, path: str) -> None:
        self.sql(f"copy {table} from '{path}' csv header")

    def export(self, path: str) -> None:
        self.sql(f"copy article to '{path}' csv")

    def backup(self, path: str) -> None:
        subprocess.run(["pg_basebackup", "-d", PLACE, "-c", "fast", "-Ft", "-D", path], check=True)


if __name__ == "__main__":
    (OnPostgres if PLACE.startswith("postgresql:") else OnSqlite)().serve()
