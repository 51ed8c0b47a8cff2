/**
 * Encodes and decodes a stream's idempotent producers (IDMP), which end a payload since Redis 8.6.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { latin1Text } from '../../bytes/latin1.js';
import { HALF_BITS, HALF_MAX } from '../../keyspace/trees/stream-ids.js';
import {
  type Message,
  oldestUnexpiredId,
  type StreamProducers,
  settingsMax,
  usualSettings,
} from '../../keyspace/trees/stream-producers.js';
import { dumpedLength, dumpedString, dumpedWide } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';

/** Encodes the messages that haven't expired at the wall-clock time `unixMs`. */
export function dumpedProducers(producers: StreamProducers, unixMs: number): Uint8Array[] {
  const settings = producers.settings ?? usualSettings;
  const byProducer = new Map<string, Message[]>();
  for (const message of producers.messages(oldestUnexpiredId(settings, unixMs))) {
    const name = latin1Text(message.producer);
    if (!byProducer.has(name)) byProducer.set(name, []);
    byProducer.get(name)!.push(message);
  }
  const parts = [settings.seconds, settings.messagesMax, byProducer.size].map(dumpedLength);
  for (const messages of byProducer.values()) {
    parts.push(...dumpedString(messages[0]!.producer), dumpedLength(messages.length));
    for (const { name, id } of messages) {
      parts.push(...dumpedString(name), dumpedWide(id >> HALF_BITS), dumpedWide(id & HALF_MAX));
    }
  }
  return [...parts, dumpedWide(settings.added), dumpedWide(settings.duplicates)];
}

/** Returns false if the payload is damaged. */
export function readProducers(payload: DumpReader, producers: StreamProducers): boolean {
  const [seconds, messagesMax] = [payload.number(), payload.number()];
  if (seconds < 1 || seconds > settingsMax.seconds) return false;
  if (messagesMax < 1 || messagesMax > settingsMax.messagesMax) return false;
  const count = payload.length();
  /**
   * A payload has each producer's name once, but we store a copy with every message. This is the
   * size of those copies, which is limited so that a small payload can't take up a lot of memory.
   */
  let repeatedBytes = 0;
  for (let left = count; left !== 0; left--) {
    const producer = left < 0 ? null : payload.string();
    if (producer === null) return false;
    for (let messages = payload.length(); messages !== 0; messages--) {
      const name = messages < 0 ? null : payload.string();
      const [time, sequence] = [payload.wide(), payload.wide()];
      repeatedBytes += producer.length;
      if (name === null || time === null || sequence === null) return false;
      if (repeatedBytes > agreedLimits.producerRepeatsMax * payload.byteLength) return false;
      producers.add({ producer, name, id: (time << HALF_BITS) | sequence }, messagesMax);
    }
  }
  const [added, duplicates] = [payload.wide(), payload.wide()];
  if (added === null || duplicates === null) return false;
  const isUsual = seconds === usualSettings.seconds && messagesMax === usualSettings.messagesMax;
  if (!isUsual || count > 0 || added > 0n) {
    producers.saveSettings({ seconds, messagesMax, added, duplicates });
  }
  return true;
}
