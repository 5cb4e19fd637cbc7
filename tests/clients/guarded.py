"""A node with authentication."""

import contextlib
import urllib.parse

from cluster import Cluster
from waiting import wait_until

KEY = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
ADMINISTRATOR = "nacos"
READER = "reader"
PASSWORD = "secret"
CONFIGURATION = "guarded"
AS_ADMINISTRATOR = {"user": ADMINISTRATOR, "password": PASSWORD}
READING = {"role": "readers", "resource": "public:*:*", "action": "r"}


class Guarded(Cluster):
    """One node with an administrator, a user who may only read, and a configuration."""

    def __init__(self):
        super().__init__(1, ("--auth", "--auth-token-key", KEY, "--auth-identity-value", PASSWORD,
                             "--auth-identity-key", "Troupe-Node"))
        self.token = ""

    def start(self):
        super().start()
        self.administer("POST", "/nacos/v1/auth/users/admin", password=PASSWORD)
        self.token = wait_until(self._sign_in, "the administrator signs in")
        self.administer("POST", "/nacos/v1/auth/users", username=READER, password=PASSWORD)
        self.administer("POST", "/nacos/v1/auth/roles", role="readers", username=READER)
        self.administer("POST", "/nacos/v1/auth/permissions", **READING)
        self.administer("POST", "/nacos/v1/cs/configs", dataId=CONFIGURATION,
                        group="DEFAULT_GROUP", content=PASSWORD)

    def forbid_reading(self):
        assert self.administer("DELETE", "/nacos/v1/auth/permissions", **READING).status == 200

    def change_key(self):
        """Restarts the node with another key for tokens."""
        node, = self.nodes
        node.terminate()
        node.flags[node.flags.index(KEY)] = KEY[::-1]
        super().start()

    def administer(self, method, path, **form):
        with contextlib.closing(self.nodes[0].client()) as client:
            return client.request(method, f"{path}?{urllib.parse.urlencode(form)}", None,
                                  {"accessToken": self.token})

    def _sign_in(self):
        answer = self.administer("POST", "/nacos/v1/auth/login", username=ADMINISTRATOR,
                                 password=PASSWORD)
        return answer.status == 200 and answer.json()["accessToken"]
