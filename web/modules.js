// The server modules of the node that served the console. Independent of pages.
import { cluster, Rejection } from "./api.js";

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
  } catch (failure) {
    if (!(failure instanceof Rejection) || failure.status !== 404) return false;
    // Behind a load balancer, an older node may respond. Those always have Nacos.
    modules.hasNacos = true;
  }
  return true;
}
