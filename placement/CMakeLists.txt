troupe_unit(placement COLD * directory/* format/* planner/*)
troupe_folder(placement DEPENDS troupe::codec)
