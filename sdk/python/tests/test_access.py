"""Endpoints, credentials and files: the table shared with troupectl, and replaced files."""

import asyncio
import json
import os
import pathlib
import ssl
import subprocess

import pytest
from aiohttp import web
from yarl import URL

import troupe
from test_exchanges import call, error, node, run
from troupe._network import saved_text as _saved_text
from troupe._network.access import endpoints_of, trusting
from troupe._network.connection import Connection

TABLE = json.loads((pathlib.Path(__file__).parents[3] / "tests/sdk/access_cases.json").read_text())


@pytest.fixture(autouse=True)
def without_variables(monkeypatch):
    for name in [name for name in os.environ if name.startswith("TROUPE_")]:
        monkeypatch.delenv(name)


@pytest.mark.parametrize("row", TABLE["endpoints"], ids=lambda row: row["given"])
def test_endpoints_are_read_as_the_table_says(row, monkeypatch):
    monkeypatch.setenv("TROUPE_ENDPOINTS", row["given"])
    access = {"tls_authority": "ca.pem"} if row.get("tls") else {}
    nodes = row.get("in_python") or row.get("in_sdk") or row["nodes"]
    if nodes is None:
        pytest.raises(ValueError, endpoints_of, access)
    else:
        assert endpoints_of(access) == [str(URL(each)) + row.get("path", "") for each in nodes]


@pytest.mark.parametrize("row", TABLE["credentials"], ids=json.dumps)
def test_credentials_are_read_as_the_table_says(row, monkeypatch, tmp_path):
    file = tmp_path / "secret"
    if "file" in row or "hex" in row:
        file.write_bytes(row["file"].encode() if "file" in row else bytes.fromhex(row["hex"]))
    for name, value in row["variables"].items():
        monkeypatch.setenv(name, value.replace("FILE", str(file)))
        if "PASSWORD" in name:
            monkeypatch.setenv("TROUPE_USER", "ann")
    options = {name: value.replace("FILE", str(file))
               for name, value in row.get("options", {}).items()}
    seen = []

    async def respond(request):
        seen.append((await request.post())["password"] if request.path.endswith("/login")
                    else request.headers.get("Authorization", "").removeprefix("Bearer "))
        return error(403, "forbidden")

    with pytest.raises((ValueError, OSError) if "error" in row else troupe.Error):
        call(respond, **options)
    assert seen == ([row["token"]] if "token" in row else row.get("passwords", []))


@pytest.mark.parametrize("option", ["token_file", "password_file", "tls_authority"])
@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "cp1252"])
def test_a_file_in_another_encoding_is_named_with_the_fix(option, encoding, tmp_path):
    (tmp_path / "saved").write_text("geheim\n" if "16" in encoding else "für", encoding=encoding)
    with pytest.raises(ValueError, match="saved: is not UTF-8 text; save it as UTF-8$"):
        Connection({"user": "ann", option: tmp_path / "saved"}
                   | ({} if option == "password_file" else {"password": "p"}))


def test_a_token_file_is_read_again_and_its_last_token_outlasts_a_gap(tmp_path, monkeypatch):
    file, seen, revoked = tmp_path / "token", [], {"Bearer t1"}

    async def respond(request):
        seen.append(request.headers["Authorization"])
        return error(403, "forbidden") if seen[-1] in revoked else web.json_response(None)

    async def scenario():
        file.write_text("t1")
        async with node(respond) as (_, endpoint):
            connection = Connection({"endpoints": endpoint, "token_file": file})
            for text, seconds in (("t2", 3600), ("", 0), ("t3", 0)):
                monkeypatch.setattr(_saved_text, "_REREAD_SECONDS", seconds)
                file.write_text(text)
                await connection.request(connection.endpoint, "GET", "/", None, 30)
            await connection.close()

    run(scenario())
    assert seen == [f"Bearer {token}" for token in ("t1", "t2", "t2", "t3")]


def test_a_node_that_cannot_sign_in_yet_leaves_no_outcome_unknown():
    responses = [web.Response(status=503), web.Response(status=403)]

    async def respond(request):
        return responses.pop(0)

    with pytest.raises(troupe.Error) as raised:
        call(respond, user="ann", password="secret")
    assert raised.value.code == "forbidden"


def test_a_ca_without_the_key_usage_extension_is_trusted(tmp_path):
    for arguments in ("-subj /CN=ca -keyout ca.key -out ca.pem",
                      "-subj /CN=node -keyout node.key -out node.pem -CA ca.pem -CAkey ca.key "
                      "-addext subjectAltName=IP:127.0.0.1"):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes",
                        *arguments.split()], cwd=tmp_path, check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "node.pem", tmp_path / "node.key")

    async def scenario():
        async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1",
                                              ssl=tls) as server:
            _, writer = await asyncio.open_connection(
                *server.sockets[0].getsockname(), ssl=trusting((tmp_path / "ca.pem").read_bytes()))
            writer.close()

    run(scenario())


def test_a_replaced_ca_file_is_read_again(tmp_path, monkeypatch):
    monkeypatch.setattr(_saved_text, "_REREAD_SECONDS", 0)
    for name in ("old", "new"):
        subprocess.run([os.environ["TROUPECTL"], "certificates", tmp_path / name, "1=127.0.0.1:1"],
                       check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "new/node-1.pem", tmp_path / "new/node-1.key")
    file = tmp_path / "old/authority.pem"

    async def respond(request):
        return web.json_response("trusted")

    async def scenario():
        runner = web.ServerRunner(web.Server(respond))
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=tls).start()
        connection = Connection({"endpoints": f"127.0.0.1:{runner.addresses[0][1]}",
                                 "tls_authority": file})
        with pytest.raises(troupe.Error, match="certificate"):
            await connection.request(connection.endpoint, "GET", "/", None, 30)
        text = "# für alle\n" + (tmp_path / "new/authority.pem").read_text()
        file.write_bytes(text.replace("\n", "\r\n").encode("utf-8-sig"))
        reply = await connection.request(connection.endpoint, "GET", "/", None, 30)
        assert reply.body == "trusted"
        await connection.close()
        await runner.cleanup()

    run(scenario())
