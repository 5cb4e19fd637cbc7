// The rules under "Layout" in README.md. Type-only and dynamic imports count like any other.

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import ts from "typescript";

const SOURCES = join(import.meta.dirname, "../../../src");

/** Lowest first. The folders of one layer do not import each other. */
const LAYERS = [
  ["."],
  ["values"],
  ["declarations"],
  ["client"],
  ["handler"],
  ["workflow"],
  ["workflow/live", "workflow/released"],
  ["worker"],
  ["testing"],
  ["testing/simulation"],
  ["testing/explorer"],
];

/** The modules that each module imports. Their names are paths without extensions. */
type Graph = ReadonlyMap<string, readonly string[]>;

function specifierOf(node: ts.Node): ts.Node | undefined {
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) return node.moduleSpecifier;
  if (ts.isImportTypeNode(node)) return (node.argument as ts.LiteralTypeNode).literal;
  const isDynamic = ts.isCallExpression(node) &&
    node.expression.kind === ts.SyntaxKind.ImportKeyword;
  return isDynamic ? node.arguments[0] : undefined;
}

function importsOf(module: string, text: string): string[] {
  const paths: string[] = [];
  const visit = (node: ts.Node): void => {
    const specifier = specifierOf(node);
    if (specifier && ts.isStringLiteralLike(specifier)) {
      paths.push(specifier.text.replace(/\.js$/, ""));
    }
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile(`${module}.ts`, text, ts.ScriptTarget.Latest));
  return paths.flatMap((path) => {
    if (path.startsWith(".")) return join(dirname(module), path);
    // The package can also import itself through the names in package.json.
    if (path.startsWith("#lib/")) return path.slice("#lib/".length);
    return /^troupe($|\/)/.test(path) ? join(".", path.slice("troupe".length), "index") : [];
  });
}

/** One for each import that closes a cycle, such as "a -> b -> a". */
function cyclesOf(graph: Graph): string[] {
  const visited = new Set<string>();
  const visit = (module: string, path: string[]): string[] => {
    if (path.includes(module)) return [[...path.slice(path.indexOf(module)), module].join(" -> ")];
    if (visited.has(module)) return [];
    visited.add(module);
    return (graph.get(module) ?? []).flatMap((next) => visit(next, [...path, module]));
  };
  return [...graph.keys()].flatMap((module) => visit(module, []));
}

function layerOf(module: string): number {
  const layer = LAYERS.findIndex((folders) => folders.includes(dirname(module)));
  assert.ok(layer >= 0, `add the folder of ${module} to LAYERS and to README.md`);
  return layer;
}

function mayImport(from: string, to: string): boolean {
  if (basename(from) === "index") return true;
  if (basename(to) === "index") return false;
  return layerOf(to) < layerOf(from) || dirname(to) === dirname(from);
}

const sources: Graph = new Map(globSync("**/*.ts", { cwd: SOURCES }).sort().map((file) => {
  const module = file.replace(/(\.d)?\.ts$/, "");
  return [module, importsOf(module, readFileSync(join(SOURCES, file), "utf8"))];
}));
const imports = [...sources].flatMap(([from, all]) => all.map((to) => [from, to] as const));

test("the sources have no import cycle", () => {
  assert.ok(sources.has("index"), `${SOURCES} has no sources`);
  assert.deepEqual(imports.filter(([, to]) => !sources.has(to)), []);
  assert.deepEqual(cyclesOf(sources), []);
});

test("a source imports only from its own folder and from lower layers", () => {
  const forbidden = imports.filter(([from, to]) => !mayImport(from, to));
  assert.deepEqual(forbidden.map((pair) => pair.join(" -> ")), []);
});

test("a cycle is found through every form of import", () => {
  for (const text of [
    'import { a } from "../index.js";',
    'import type { A } from "../index.js";',
    'import "../index.js";',
    'export * from "../index.js";',
    'export * as a from "../index.js";',
    'export type { A } from "../index.js";',
    'const a = await import("../index.js");',
    'type A = import("../index.js").A;',
    'import { a } from "#lib/index.js";',
    'import { a } from "troupe";',
  ]) {
    const graph = new Map([["index", ["client/b"]], ["client/b", importsOf("client/b", text)]]);
    assert.deepEqual(cyclesOf(graph), ["index -> client/b -> index"], text);
  }
});
