// Shows what one group uses, as a replica or the overview reports it: its quota, and its messages
// to other groups.
import { linkTo } from "../address.js";
import { t } from "../language.js";
import { bytes, card, duration, h, long, notice, number, table, tag } from "../page.js";

/** @typedef {import("../overview.js").Quota} Quota */
/**
 * @typedef {{count: number, queued: number, queued_bytes: number, stalled_count: number, stalled:
 * {receiver: string, for_ms: number, queued: number, why: string}[]}} Channels
 */

/** @param {number} count of bytes */
const perSecond = (count) => `${bytes(count)}/s`;

/** @param {Quota} quota */
const isFull = ({ size = 0, size_max: limit }) => Boolean(limit && size >= limit);

/**
 * The limits that are in force, and whose use is known. Only a leader knows the write rate.
 * @param {Quota} quota
 */
function usesOf(quota) {
  const { size, size_max: sizeMax, write_rate: rate, write_rate_max: rateMax } = quota;
  const uses = [];
  if (sizeMax && size !== undefined) {
    const values = { used: bytes(size), limit: bytes(sizeMax) };
    const text = t(quota.size_exact ? "quota.of" : "quota.atLeast", values);
    uses.push({ label: t("quota.size"), part: size / sizeMax, text });
  }
  if (rateMax && rate !== undefined) {
    const text = t("quota.of", { used: perSecond(rate), limit: perSecond(rateMax) });
    uses.push({ label: t("quota.rate"), part: rate / rateMax, text });
  }
  return uses;
}

/**
 * The limit to which the group is closest.
 * @param {Quota} [quota]
 */
export function quotaText(quota = {}) {
  const [closest] = usesOf(quota).sort((a, b) => b.part - a.part);
  if (!closest) return "–";
  const mark = isFull(quota) && [tag("bad", t("quota.full")), " "];
  return h("span", { class: "quota-use" }, mark, closest.text);
}

/** @param {Quota} quota */
function quotaCards(quota) {
  const cards = usesOf(quota).map(({ label, part, text }) =>
    card(label, [text, h("meter", { value: part, high: 0.8, "aria-label": label })], part >= 1),
  );
  return [
    isFull(quota) && notice(t("quota.fullWhy"), true),
    cards.length > 0 && h("div", { class: "cards quota" }, cards),
  ];
}

/** @param {Channels} channels */
const stalledChannels = ({ stalled, stalled_count: count }) => [
  notice(t("channels.stalledWhy", { count: number(count) })),
  table(
    t("channels.stalled"),
    [t("channels.receiver"), `#${t("channels.for")}`, `#${t("messages")}`, t("channels.why")],
    stalled.map(({ receiver, for_ms: ms, queued, why }) => ({
      cells: [
        h(
          "a",
          { href: linkTo("group", [receiver]), "data-focus": `receiver ${receiver}` },
          long(receiver),
        ),
        duration(ms),
        number(queued),
        h("span", { lang: "en" }, long(why)),
      ],
    })),
    "",
  ),
];

/**
 * Nothing for a group that has no limit, and whose messages arrive.
 * @param {{quota?: Quota, channels?: Channels}} replica the leader's, if it has reported
 */
export const useOf = ({ quota, channels }) => [
  quota && quotaCards(quota),
  channels &&
    channels.stalled_count > 0 &&
    h("div", { class: "channels" }, stalledChannels(channels)),
];
