// Turns the texts that the Nacos routes keep for Nacos's clients into the console's own.
// Independent of requests and pages.
import { t } from "./language.js";

/** @type {[RegExp, import("./language.js").TextKey][]} named groups fill the placeholders */
const KNOWN = [
  [/^user '(?<user>.*)' already exist!$/, "user.exists"],
  [/^user '(?<user>.*)' not (exist|found)!$/, "user.none"],
  [/^user '(?<user>.*)' already bind to the role '(?<role>.*)'!$/, "role.has"],
  [/^role '(?<role>.*)' is not permitted to \w+!$/, "role.reserved"],
  [/^nacos is the administrator: /, "user.reserved"],
  [/^have admin user cannot use it$/, "signIn.claimed"],
  [/^oldPassword: is incorrect$/, "password.wrong"],
  [/^(newP|p)assword: must have 1 to (?<count>\d+) bytes/, "password.long"],
  [/^content is blank/, "config.blank"],
  [/^Param '(?<name>\w+)' is required/, "error.required"],
  [/did not find the Leader node$/, "error.noLeader"],
];

/**
 * "caused: user 'ann' already exist!;" → "The user ann already exists."
 * An unknown text only loses its wrapping.
 * @param {string} text
 */
export function plainRejection(text) {
  const inner = text
    .replace(/^caused: (.*);$/s, "$1")
    .replace(/^(Account|Configuration|Namespace|Persistent client) operation failed\. /, "");
  for (const [pattern, key] of KNOWN) {
    const found = pattern.exec(inner);
    if (found) return t(key, found.groups);
  }
  return inner;
}
