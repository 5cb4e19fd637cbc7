// actor: everything needed to write and call durable actors. Includes neither CAF, msgpack-c nor a
// JSON library.
//
// An actor type is a struct with fields, a list of messages, and a handler for each:
//
//     struct add { int amount = 0; TROUPE_FIELDS(add, amount) };
//     struct show { TROUPE_FIELDS(show) };
//
//     struct counter {
//       int total = 0;
//       TROUPE_FIELDS(counter, total)
//       using api = troupe::list<add, show>;
//
//       void on(troupe::context&, add m) { total += m.amount; }
//       int on(const troupe::context&, show) const { return total; }
//     };
//
//     troupe::server{}.add(troupe::app("counters").actors<counter>()).run(argc, argv);
//     troupe::ref<counter>(*client, "counters", "visits").call(add{1}).get();
//
// It may declare:
//   api        the messages that clients and actors may send
//   internal   the messages that only actors, timers and effects may send
//   event      the type that context::publish() takes
//   void migrate(troupe::context&, int from)
//              runs before the next handler of an actor that an older version stored
//   TROUPE_INDEXED_FIELDS(fields...)
//              up to four fields by which troupe::actors_of and HTTP lists find actors
//   TROUPE_EXPIRE_AFTER(duration)
//              deletes an actor that has been idle for so long
//   TROUPE_SHARD_SEPARATOR("/")
//              keeps the actors `o1` and `o1/3` in one shard, whichever of such types they have
//   TROUPE_RETRY_EXCEPTIONS()
//              also retries a request whose handler throws, like a message, response or timer
//
// A handler returns void, a T or an outcome<T>, where T is any type that a field may have. A const
// handler with a const context is a query; any other is a command. A rejection or an exception
// discards everything that the handler did. A handler that would never run gets a warning; with
// -Werror, add -Wno-error=deprecated-declarations to keep it one.
//
// Commands run on every replica, so they must be deterministic: take time and random numbers from
// the context, use an effect for any input or output, and avoid exp, sin, pow and their like, whose
// last bit depends on the CPU. Handlers must not block. Only the listed fields survive from one
// handler to the next; they may have 1 MiB together, and so may a message.
#pragma once

#include "troupe/actors_of.hpp"
#include "troupe/app.hpp"
#include "troupe/context.hpp"
#include "troupe/fields.hpp"
#include "troupe/outcome.hpp"
#include "troupe/ref.hpp"
