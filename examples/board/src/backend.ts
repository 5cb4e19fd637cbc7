// Serves the page, issues tokens and sets the price. The page sends all other calls to the nodes.

import { readFile } from "node:fs/promises";
import type { IncomingMessage, RequestListener } from "node:http";
import type { Client } from "troupe";
import * as z from "zod";
import { Board, Name, PRICE_CENTS, Subscription, User } from "./types.js";

type Reply = [status: number, type: string, body: string | Buffer];

/** Replace this with your app's sign-in. Here, a visitor may claim any name. */
function userOf(request: IncomingMessage): string {
  return Name.parse(request.headers["demo-user"]);
}

/** Covers the user's own actors, and `board` if they are its guest. */
async function tokenFor(client: Client, user: string, board: string): Promise<string> {
  const { guests } = await client.ref(Board, board).call("show");
  const boards = guests.includes(user) ? [user, board] : [user];
  const { token } = await client.issueToken(user, [
    { type: Board, keys: boards, actions: ["call:show", "call:*Card", "watch"] },
    { type: Board, keys: [user], actions: ["call:share", "call:unshare"] },
    { type: User, keys: [user], actions: ["call:boards", "watch"] },
    { type: Subscription, prefix: `${user}/`, actions: ["call:cancel"] },
  ]);
  return token;
}

async function file(type: string, path: string): Promise<Reply> {
  return [200, type, await readFile(new URL(`../../${path}`, import.meta.url))];
}

export function backend(client: Client, endpoints: string[]): RequestListener {
  async function route(request: IncomingMessage): Promise<Reply> {
    const url = new URL(request.url ?? "/", "http://localhost");
    switch (`${request.method} ${url.pathname}`) {
      case "GET /": return file("text/html", "web/index.html");
      case "GET /style.css": return file("text/css", "web/style.css");
      case "GET /page.js": return file("text/javascript", "build/page.js");
      case "GET /endpoints": return [200, "text/plain", endpoints.join()];
      case "POST /token": {
        const board = Name.parse(url.searchParams.get("board"));
        return [200, "text/plain", await tokenFor(client, userOf(request), board)];
      }
      case "POST /subscribe":
        await client.ref(Board, userOf(request)).call("subscribe", { cents: PRICE_CENTS });
        return [200, "text/plain", ""];
      default: return [404, "text/plain", "There is no such page."];
    }
  }

  return (request, response) => void route(request).catch((error): Reply => {
    if (error instanceof z.ZodError) return [400, "text/plain", z.prettifyError(error)];
    console.error(error);
    return [503, "text/plain", "The service is unavailable. Try again."];
  }).then(([status, type, body]) => response.writeHead(status, { "Content-Type": type }).end(body));
}
