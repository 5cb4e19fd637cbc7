// The server modules of the node that served the console. Independent of pages.
import { cluster } from "./api.js";

export const modules = {
  hasNacos: false,
  /** @type {{title: string, path: string}[]} pages that modules serve themselves */
  pages: [],
};

/** Returns false if the node did not respond properly, so that the caller can try again. */
export async function loadModules() {
  try {
    const data = await cluster.modules();
    modules.hasNacos = data.modules.includes("nacos");
    modules.pages = data.pages;
  } catch {
    return false;
  }
  return true;
}
