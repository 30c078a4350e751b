"""Writes one table into files/, in the usual forms of pandas, PostgreSQL and mongoexport.

    python make_files.py

It needs pandas, and the programs of PostgreSQL and MongoDB in PATH. It starts both servers in a temporary folder.
"""

import csv
import json
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

import pandas as pd

FILES = Path(__file__).resolve().parent / "files"
USER = "nobody" if os.getuid() == 0 else None  # PostgreSQL does not run as root
NAMES = ["id", "name", "stock", "price", "paid", "at", "tags"]
ROWS = [
    [1, r"C:\temp\new", 25000, 1.125, True, "2021-01-02T03:04:05.250Z", ["a", "b, c"]],
    [2, '"Zoë", a;b|c\td\ne', -9007199254740993, 1234.5, False, "1969-12-24T18:00:00.000Z", []],
    [3, "'39", 0, 1e-7, True, "2024-07-01T00:00:00.000Z", ["it's", 'x"\\']],
    [4, None, None, None, None, None, None],
]


def run(*command, text=""):
    return subprocess.run(command, input=text.encode(), user=USER, cwd="/", stdout=subprocess.PIPE, check=True).stdout


def with_pandas():
    frame = pd.DataFrame(ROWS, columns=NAMES, dtype=object).astype({"id": int, "stock": "Int64", "price": float})
    frame["at"] = pd.to_datetime(frame["at"])
    frame.to_csv(FILES / "pandas.csv")
    frame.set_index("id").rename_axis(None).to_csv(FILES / "pandas_index.csv")
    for name, options in {
        "tabs.tsv": {"sep": "\t"},
        "no_header.tsv": {"sep": "\t", "header": False},
        "german.csv": {"sep": ";", "decimal": ",", "encoding": "utf-8-sig", "lineterminator": "\r\n"},
        "null.csv": {"na_rep": "NULL"},
        "digits.csv": {"float_format": "%.18e"},
        "quoted.csv": {"quoting": csv.QUOTE_ALL},
    }.items():
        frame.to_csv(FILES / f"pandas_{name}", index=False, **options)
    frame["stock"] = frame["stock"].astype(object)  # or to_json would round it
    frame.to_json(FILES / "pandas.json")
    frame.to_json(FILES / "pandas_records.json", orient="records")
    frame.to_json(FILES / "pandas.jsonl", orient="records", lines=True)
    frame.to_json(FILES / "pandas_iso.jsonl", orient="records", lines=True, date_format="iso")


def with_postgresql(folder):
    data, server = f"{folder}/postgresql", ["-h", folder, "-d", "postgres"]
    run("initdb", "--no-sync", "--auth=trust", "--encoding=UTF8", "--no-locale", data)
    settings = f"-k {folder} -c listen_addresses= -c timezone=Europe/Berlin"
    run("pg_ctl", "start", "-D", data, "-l", f"{folder}/log", "-o", settings)
    try:
        rows = json.dumps([dict(zip(NAMES, row, strict=True)) for row in ROWS])
        columns = "id int, name text, stock bigint, price float8, paid bool, at timestamptz, tags text[]"
        run("psql", *server, "-Xc", f"CREATE TABLE item AS SELECT * FROM json_to_recordset($${rows}$$) AS t({columns})")
        for name, options in {
            "copy.txt": "FORMAT text",
            "copy_header.txt": "HEADER",
            "copy_bars.txt": "HEADER, DELIMITER '|'",
            "copy_commas.txt": "HEADER, DELIMITER ','",
            "copy_null.txt": "HEADER, NULL ''",
            "copy.csv": "FORMAT csv",
            "copy_header.csv": "FORMAT csv, HEADER",
            "copy_quoted.csv": "FORMAT csv, HEADER, FORCE_QUOTE *",
            "copy_semicolons.csv": "FORMAT csv, HEADER, DELIMITER ';'",
            "copy_tabs.csv": "FORMAT csv, HEADER, DELIMITER E'\\t'",
            "copy_null.csv": "FORMAT csv, HEADER, NULL '\\N'",
            "copy.bin": "FORMAT binary",
        }.items():
            (FILES / name).write_bytes(run("psql", *server, "-Xc", f"COPY item TO STDOUT ({options})"))
        (FILES / "pg_dump.sql").write_bytes(run("pg_dump", *server, "--table=item", "--data-only", "--no-owner"))
    finally:
        run("pg_ctl", "stop", "-D", data)


def with_mongodb(folder):
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = f"--port={unused.getsockname()[1]}"
    server = ["--host=127.0.0.1", port, "--db=shop", "--collection=item", "--quiet"]
    documents = [dict(zip(["_id", *NAMES[1:]], row, strict=True)) for row in ROWS]
    lines = "\n".join(json.dumps(d | {"at": d["at"] and {"$date": d["at"]}}) for d in documents)
    with subprocess.Popen(["mongod", "--dbpath", folder, "--nounixsocket", port], stdout=subprocess.DEVNULL) as mongod:
        try:
            run("mongoimport", *server, text=lines)
            for name, options in {
                "mongo.jsonl": [],
                "mongo_canonical.jsonl": ["--jsonFormat=canonical"],
                "mongo.json": ["--jsonArray"],
                "mongo.csv": ["--type=csv", "--fields=_" + ",".join(NAMES)],
            }.items():
                (FILES / name).write_bytes(run("mongoexport", *server, '--sort={"_id":1}', *options))
        finally:
            mongod.terminate()


if __name__ == "__main__":
    with_pandas()
    for write in (with_postgresql, with_mongodb):
        with tempfile.TemporaryDirectory() as temporary:
            shutil.chown(temporary, USER or os.getuid())
            write(temporary)
