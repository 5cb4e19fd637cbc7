"""Every language has the same console texts, and every text is used."""

import re
import unittest

from browser import Browser
from cluster import Cluster
from console_case import WEB, label, table

LANGUAGES = ("english", "chinese")


class ConsoleTextsTest(unittest.TestCase):
    def test_every_language_has_every_text_with_the_same_placeholders(self):
        english, *others = (table(language) for language in LANGUAGES)
        for other in others:
            self.assertEqual(english.keys(), other.keys())
            for key, text in english.items():
                self.assertTrue(other[key].strip(), key)
                self.assertEqual(sorted(re.findall(r"\{\w+\}", text)),
                                 sorted(re.findall(r"\{\w+\}", other[key])), key)

    def test_every_text_is_used(self):
        code = "".join(path.read_text(encoding="utf-8") for path in WEB.rglob("*.js")
                       if path.parent.name != "texts")
        self.assertEqual([key for key in table("english") if f'"{key}"' not in code], [])

    def test_the_browsers_language_is_used_until_another_is_chosen(self):
        with Cluster(1) as cluster, Browser("zh-CN,zh") as browser:
            cluster.start()
            browser.open(f"http://{cluster.nodes[0].http_address}/console/#/services")
            browser.wait_text("h1", "服务")
            self.assertEqual(browser.text("header nav [role=group] > *").split(),
                             ["Nacos", "服务", "配置", "命名空间"])
            self.assertEqual(browser.run("return document.documentElement.lang"), "zh-CN")
            browser.click("header nav a", "总览")
            browser.wait_text("main", label("start.firstApp", "chinese"))
            browser.click("header nav a", "服务")
            browser.wait_text("h1", "服务")
            browser.click("header button", "English")
            browser.wait_text("h1", "Services")
            browser.reload()
            browser.wait_text("h1", "Services")
