# The rules are pure, so tests and fuzzers link them without actors or storage.
troupe_unit(placement COLD * directory/* format/* planner/*)
troupe_folder(placement DEPENDS troupe::codec)
