"""The console of an app with a group for each tenant."""

import concurrent.futures
import unittest

from actor_routes_test import request
from console_case import ConsoleCase, label
from tenant_routes_test import path_of
from waiting import wait_until


class TenantsPageTest(ConsoleCase):
    server = "tenant_app"

    def wait_listed(self, caption: str, wanted: list[str]) -> None:
        wait_until(lambda: [row[0] for row in self.rows(caption)] == wanted, str(wanted))

    def test_tenants_are_listed_by_page_and_one_is_browsed(self) -> None:
        names = [f"t{number:02}" for number in range(27)]
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(lambda name: self.ask("PUT", f"/admin/v1/groups/log:{name}"), names))
        for key, name in (("t26/a", "append"), ("t26/a", "spoil"), ("t25/b", "append")):
            target = path_of(key, name)
            wait_until(lambda target=target: request(self.node, "POST", target).status == 200, key)

        self.go("app/log")
        self.wait_listed("tenants", names[:25])
        self.click_in_page("main a", label("page.next"))
        self.wait_listed("tenants", names[25:])
        self.click_in_page("main table a", "t26")
        self.browser.wait_text("main h1", "log:t26")
        self.wait_listed("apps", ["partition/t26/a"])
        wait_until(lambda: len(self.rows("deadLetters")) == 1, "the dead letter")
        self.click_in_page("main table button", label("letter.drop"))
        self.browser.click("dialog button", label("letter.drop"))
        self.browser.wait_text("main", label("deadLetters.none"))

        self.go("app/log?tenant=zeta")
        self.browser.wait_text("main .notice", label("tenant.unknown"))


if __name__ == "__main__":
    unittest.main()
