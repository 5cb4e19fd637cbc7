// Real nodes with authentication, two workers, the backend and Chromium.

import assert from "node:assert/strict";
import { execSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { chromium, type Page } from "playwright-core";
import { launch, TIMEOUT_MS } from "../src/launch.js";
import { Board, Subscription, User } from "../src/types.js";

const forbidden = { code: "forbidden" };

// One event, because a live update may replace the button between mouse down and mouse up.
const click = (page: Page, name: string) =>
  page.getByRole("button", { name }).dispatchEvent("click");
const sees = (page: Page, where: string, text: string) =>
  page.locator(where).getByText(text).waitFor();

async function enter(page: Page, label: string, text: string): Promise<void> {
  await page.getByLabel(label).fill(text);
  await page.getByLabel(label).press("Enter");
}

test("Ctrl-C during the start prints no error", (t) => {
  const folder = mkdtempSync(`${tmpdir()}/board-`);
  t.after(() => rmSync(folder, { recursive: true }));
  // As in a terminal, the signal reaches the program and ends its node.
  writeFileSync(`${folder}/node`, "#!/bin/sh\nkill -INT $PPID\n", { mode: 0o755 });
  const { status, stderr } = spawnSync(process.execPath, ["--no-warnings", "build/src/main.js"],
    { env: { PORT: "0", TROUPED: `${folder}/node` }, encoding: "utf8" });
  assert.deepEqual([status, stderr], [0, ""]);
});

test("the board on a cluster", async (t) => {
  const { url, cluster, workers, stop } = await launch(0);
  t.after(stop);
  const post = (user: string, path: string) =>
    fetch(url + path, { method: "POST", headers: { "Demo-User": user } });
  const signIn = async (user: string, board: string) => cluster.client("board", {
    token: await (await post(user, `/token?board=${board}`)).text(), timeoutMs: TIMEOUT_MS,
  });

  await t.test("a non-member can neither read, watch nor change a board", async () => {
    const anonymous = cluster.client("board", { token: "", timeoutMs: TIMEOUT_MS });
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    for (const client of [anonymous, await signIn("eve", "cy")]) {
      await assert.rejects(client.ref(Board, "cy").call("show"), forbidden);
      await assert.rejects(client.ref(Board, "cy").watch({ signal }).next(), forbidden);
      await assert.rejects(client.ref(Board, "cy").call("addCard", { title: "x" }), forbidden);
      await assert.rejects(client.ref(User, "cy").call("boards"), forbidden);
      await assert.rejects(client.keys(Board).next(), forbidden);
    }
    assert.equal((await post("cy/1", "/token?board=cy")).status, 400);
  });

  await t.test("a guest cannot share, and loses access before their token expires", async () => {
    const owner = (await signIn("cy", "cy")).ref(Board, "cy");
    await owner.call("share", { user: "di" });
    const guest = (await signIn("di", "cy")).ref(Board, "cy");
    await guest.call("addCard", { title: "x" });
    await assert.rejects(guest.call("share", { user: "eve" }), forbidden);
    await owner.call("unshare", { user: "di" });
    await assert.rejects(guest.call("show"), { code: "refused" });
    await assert.rejects(guest.call("addCard", { title: "y" }), { code: "refused" });
    await assert.rejects(guest.call("editCard", { id: 1, changes: {} }), { code: "refused" });
    await assert.rejects(guest.call("deleteCard", { id: 1 }), { code: "refused" });
  });

  await t.test("a user may cancel their subscription, but not start it for 0 cents", async () => {
    const [flo, eve] = [await signIn("flo", "flo"), await signIn("eve", "flo")];
    const [board, run] = [flo.ref(Board, "flo"), flo.workflow(Subscription, "flo/1")];
    await assert.rejects(run.start({ board: "flo", cents: 0 }), forbidden);
    await assert.rejects(board.call("subscribe", { cents: 0 }), forbidden);
    await post("flo", "/subscribe");
    await board.waitUntil("show", ({ billing }) => billing === "on");
    await assert.rejects(eve.workflow(Subscription, "flo/1").cancel(), forbidden);
    await run.cancel();
    await board.waitUntil("show", ({ billing }) => billing === "off");
  });

  await t.test("two users keep working while nodes and workers are killed", async (t) => {
    const browser = await chromium.launch({
      executablePath: process.env.CHROMIUM ?? execSync("command -v chromium").toString().trim(),
      // Playwright itself turns off background networking, updates and sync.
      args: ["--disable-gpu", "--disable-quic", "--no-proxy-server",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
    });
    t.after(() => browser.close());
    const [ann, bo] = [await browser.newPage(), await browser.newPage()];
    const errors: Error[] = [];
    for (const page of [ann, bo]) {
      page.on("pageerror", (error) => errors.push(error)).setDefaultTimeout(TIMEOUT_MS);
    }
    await ann.goto(`${url}/?user=Ann!`);
    await sees(ann, "[role=alert]", "lowercase letters");
    await ann.goto(`${url}/?user=ann`);
    await bo.goto(`${url}/?user=bo&board=ann`);
    await sees(bo, "[role=alert]", "not shared");
    await enter(ann, "Share with", "bo");
    await bo.getByRole("link", { name: "ann's board" }).click();
    await enter(bo, "New card", "Draft");

    // Both edit one card at once, and each change survives. Markup stays text.
    await click(ann, "Edit");
    await click(bo, "Edit");
    await enter(bo, "Assignee", "bo");
    await sees(ann, "#todo small", "bo");
    await enter(ann, "Title", "Fix the <b>tag</b>");
    await sees(bo, "#todo", "Fix the <b>tag</b>");
    await click(bo, "Start");
    await sees(ann, "#doing small", "bo");
    await click(ann, "Edit");
    await enter(ann, "Assignee", "");
    await ann.locator("#doing small:empty").waitFor({ state: "attached" });
    await click(ann, "Subscribe");
    await sees(ann, "#plan", "Pro");

    // Each in turn, to include the leader and the node that carries the watches.
    const titles: string[] = [];
    for (const [round, node] of cluster.nodes.entries()) {
      const worker = workers[round % workers.length]!;
      await Promise.all([node.kill(), worker.kill()]);
      for (const [writer, reader] of [[ann, bo], [bo, ann]] as const) {
        const title = `Card ${titles.length + 1}`;
        titles.push(title);
        await enter(writer, "New card", title);
        await sees(reader, "#todo", title);
      }
      await Promise.all([node.restart(), worker.restart()]);
    }
    assert.deepEqual(await ann.locator("#todo p").allTextContents(), titles);

    await click(ann, "Cancel subscription");
    await sees(ann, "#plan", "Subscribe");
    await click(ann, "Remove");
    await sees(bo, "[role=alert]", "not shared");
    assert.deepEqual(errors, []);
  });
});
