"""Turns on authentication in a test cluster, and creates its accounts."""

import itertools
import json
import secrets
import time
import urllib.error
import urllib.request
from collections.abc import Mapping, Sequence
from urllib.parse import urlencode

_AUTH = "/nacos/v1/auth"
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def auth_variables() -> dict[str, str]:
    """For the nodes. Unlike flags, variables are not in the process list."""
    return {"TROUPE_AUTH": "true", "TROUPE_AUTH_CLIENTS": "true",
            "TROUPE_AUTH_TOKEN_KEY": secrets.token_hex(),
            "TROUPE_AUTH_IDENTITY_KEY": "Troupe-Server",
            "TROUPE_AUTH_IDENTITY_VALUE": secrets.token_hex()}


class Accounts:
    def __init__(self, endpoints: Sequence[str], seconds: float) -> None:
        self.token = ""  # The administrator's, once it exists.
        self._endpoints = endpoints
        self._seconds = seconds

    def create_administrator(self) -> None:
        password = secrets.token_hex()
        self._post(f"{_AUTH}/users/admin", password=password)
        signed_in = self._post(f"{_AUTH}/login", username="nacos", password=password)
        self.token = json.loads(signed_in)["accessToken"]
        self.token = self._token_of("nacos")

    def create(self, name: str, permissions: Mapping[str, Sequence[str]]) -> str:
        if not self.token:
            raise RuntimeError("a service token needs a Cluster(auth=True)")
        self._post(f"{_AUTH}/users", username=name, password=secrets.token_hex())
        self._post(f"{_AUTH}/roles", username=name, role=name)
        for resource, actions in permissions.items():
            for action in [actions] if isinstance(actions, str) else actions:
                self._post(f"{_AUTH}/permissions", role=name, resource=resource, action=action)
        return self._token_of(name)

    def request(self, endpoint: str, path: str) -> urllib.request.Request:
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        return urllib.request.Request(f"http://{endpoint}{path}", headers=headers)

    def _token_of(self, user: str) -> str:
        return str(json.loads(self._post("/admin/v1/tokens", user=user, name="test"))["token"])

    def _post(self, path: str, **form: str) -> bytes:
        """Moves on from a node that is down or unavailable."""
        deadline = time.monotonic() + self._seconds
        for endpoint in itertools.cycle(self._endpoints):
            try:
                with direct.open(self.request(endpoint, path), urlencode(form).encode(),
                                 self._seconds) as response:
                    return bytes(response.read())
            except OSError as error:
                if isinstance(error, urllib.error.HTTPError) and error.code != 503:
                    raise RuntimeError(f"POST {path}: {error.read().decode()}") from None
                if time.monotonic() > deadline:
                    raise
            time.sleep(0.02)
        raise AssertionError
