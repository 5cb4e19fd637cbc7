// A wrong and a right workflow for each rule of docs/concepts/replay.md.

import { randomUUID } from "node:crypto";
import { attempt, type WorkflowContext } from "troupe";

export type Workflow = Pick<WorkflowContext<unknown>, "step" | "sleep" | "random" | "version">;

export const DAY_MS = 86_400_000;
/** What the outside world has received. */
export const requests: string[] = [];

const sendMail = (text: string): void => void requests.push(text);
const fetchPrice = (): Promise<number> => Promise.resolve(500);
const reserve = (): void => void requests.push("reserve");
const release = (): void => void requests.push("release");
const checkFraud = (): void => void requests.push("check fraud");

function postCharge(cents: number, { idempotencyKey }: { idempotencyKey: string }): void {
  const request = `charge ${cents} ${idempotencyKey}`;
  if (!requests.includes(request)) requests.push(request);
}

export async function welcomeWrong(w: Workflow): Promise<void> {
  sendMail("welcome");
  await w.sleep(DAY_MS);
}

export async function welcomeRight(w: Workflow): Promise<void> {
  await w.step("mail", sendMail, "welcome");
  await w.sleep(DAY_MS);
}

export async function raffleWrong(w: Workflow): Promise<void> {
  await w.step("mail", sendMail, `your number is ${Math.random()}`);
  await w.sleep(DAY_MS);
}

export async function raffleRight(w: Workflow): Promise<void> {
  await w.step("mail", sendMail, `your number is ${w.random()}`);
  await w.sleep(DAY_MS);
}

export async function quoteWrong(w: Workflow, days: number): Promise<number> {
  let price = 0;
  await w.step("price", async () => {
    price = await fetchPrice();
  });
  if (days) await w.sleep(days * DAY_MS);
  return price;
}

export async function quoteRight(w: Workflow, days: number): Promise<number> {
  const price = await w.step("price", fetchPrice);
  if (days) await w.sleep(days * DAY_MS);
  return price;
}

export function chargeWrong(cents: number): void {
  postCharge(cents, { idempotencyKey: randomUUID() });
}

export function chargeRight(cents: number): void {
  postCharge(cents, { idempotencyKey: attempt().key });
}

export async function holdWrong(w: Workflow): Promise<void> {
  await w.step("reserve", reserve);
  try {
    await w.sleep(DAY_MS);
  } finally {
    await w.step("release", release);
  }
}

export async function holdRight(w: Workflow): Promise<void> {
  await w.step("reserve", reserve).cleanup(release);
  await w.sleep(DAY_MS);
}

export async function bookingV1(w: Workflow): Promise<void> {
  await w.step("reserve", reserve);
  await w.sleep(DAY_MS);
}

export async function bookingV2Wrong(w: Workflow): Promise<void> {
  await w.step("check fraud", checkFraud);
  await w.step("reserve", reserve);
  await w.sleep(DAY_MS);
}

export async function bookingV2Right(w: Workflow): Promise<void> {
  if (w.version >= 2) await w.step("check fraud", checkFraud);
  await w.step("reserve", reserve);
  await w.sleep(DAY_MS);
}
