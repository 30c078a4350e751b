"""The archive in stores that differ from the usual one (docs/operating/archive.md). A proxy gives them their faults."""

import base64
import datetime
import hashlib
import http.client
import http.server
import json
import os
import shutil
import threading

import dunlin
import pytest
from test_archive import KEY_ID, SECRET, Page, _key, s3, s3_server, write  # noqa: F401
from test_tool import run, visits


class Proxy(http.server.BaseHTTPRequestHandler):
    """Passes requests on, unless the hook of its server returns a status and a body."""

    def handle_one(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body = self.server.hook(self) or self.forward()
        self.send_response(status)
        for name, value in {**self.server.headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = handle_one

    def forward(self):
        link = http.client.HTTPConnection(self.server.store)
        try:
            link.request(self.command, self.path, self.body or None, dict(self.headers))
            answer = link.getresponse()
            return answer.status, answer.read()
        finally:
            link.close()

    def log_message(self, *_):
        pass


@pytest.fixture
def store(s3, s3_server, monkeypatch):  # noqa: F811
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as server:
        server.store, server.hook, server.headers = s3_server.removeprefix("http://"), lambda _: None, {}
        server.url, server.archive = f"http://127.0.0.1:{server.server_port}", s3
        monkeypatch.setenv("AWS_ENDPOINT_URL", server.url)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def error(status, code):
    return status, f"<Error><Code>{code}</Code></Error>".encode()


def write_page():
    with dunlin.Node(data="state") as node:
        write(node, "a")


def test_a_store_that_ignores_conditions_confirms_nothing_but_is_restored(store):
    write_page()

    def overwrite(request):
        answer = request.forward()
        return (200, b"") if answer[0] == http.HTTPStatus.PRECONDITION_FAILED else answer

    store.hook = overwrite
    with pytest.raises(dunlin.Error, match="ignores conditional writes"), dunlin.Node(data="new"):
        pass
    with dunlin.Node(data="state", stop_grace=0) as node:
        node.open(Page, "b").visits += 1
        with pytest.raises(dunlin.Error):
            node.receipt().archived(1)
    assert visits(store.archive) == {("main", "a"): 1}


def test_a_bucket_with_object_lock_gets_checksums(store):
    def insist(request):
        wanted = base64.b64encode(hashlib.sha256(request.body).digest()).decode()
        return request.command == "PUT" and request.headers["x-amz-checksum-sha256"] != wanted and error(400, "Lock")

    store.hook = insist
    write_page()
    assert visits(store.archive) == {("main", "a"): 1}


@pytest.mark.parametrize(("setting", "status"), [("<Status>Suspended</Status>", 3), ("", 0), (None, 3)])
def test_a_purge_names_the_versions_that_remain(store, setting, status):
    answer = 200, f"<VersioningConfiguration>{setting}</VersioningConfiguration>".encode()
    store.headers = {} if setting else {"x-amz-version-id": "v1"}
    store.hook = lambda asked: "?versioning" in asked.path and (error(403, "Denied") if setting is None else answer)
    with dunlin.Node(data="state") as node:
        write(node, "a")
        said = run("purge", "state", "--archive", "--yes", status=status).stderr.decode()
    assert ("versioning" in said, "all that is older was deleted" in said) == (bool(status), not status)


def test_a_token_with_a_plus_sign_is_signed_rightly(store):
    write_page()
    statuses = []

    def empty_page(request):
        if "continuation-token=a%2Bb" in request.path:
            statuses.append(request.forward()[0])
            return 200, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
        page = "<IsTruncated>true</IsTruncated><NextContinuationToken>a+b/c=</NextContinuationToken>"
        return "list-type" in request.path and (200, f"<ListBucketResult>{page}</ListBucketResult>".encode())

    store.hook = empty_page
    run("verify", store.archive, status=1)
    assert set(statuses) == {200}


def test_a_start_outlasts_a_store_that_is_busy(store):
    write_page()
    shutil.rmtree("state")
    refusals = [error(503, "SlowDown")] * 6
    store.hook = lambda _: refusals and refusals.pop()
    with dunlin.Node(data="state") as node:
        assert node.get(Page, "a").visits == 1


def test_valid_credentials_are_used_while_their_service_is_silent(store, monkeypatch):
    ends = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
    role = {"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "Expiration": f"{ends:%Y-%m-%dT%H:%M:%SZ}"}
    is_asked, may_answer, refusals, calls = threading.Event(), threading.Event(), [], []

    def service(request):
        if request.path != "/role":
            return refusals and refusals.pop()
        calls.append(request.path)
        if len(calls) > 1:
            is_asked.set()
            may_answer.wait(60)
        return 200, json.dumps(role).encode()

    store.hook = service
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", store.url + "/role")
    with dunlin.Node(data="state") as node:
        refusals.append(error(403, "AccessDenied"))  # it makes a renewal due
        write(node, "a")
        assert is_asked.wait(60)
        write(node, "b")
        assert calls == ["/role"] * 2
        may_answer.set()


@pytest.mark.parametrize("cause", ["conditional writes", "has the name of the bucket", "the profile 'shop'"])
def test_a_refusal_names_its_cause(store, monkeypatch, cause):
    if "conditional" in cause:
        store.hook = lambda request: request.command == "PUT" and error(501, "NotImplemented")
    elif "bucket" in cause:
        monkeypatch.setenv("AWS_ENDPOINT_URL", os.environ["AWS_ENDPOINT_URL"] + "/shop")
    else:
        monkeypatch.delenv("AWS_ACCESS_KEY_ID")
        monkeypatch.setenv("AWS_PROFILE", "shop")
    with pytest.raises(dunlin.Error, match=cause), dunlin.Node(data="state"):
        pass
