troupe_unit(placement COLD * directory/* planner/*)
troupe_folder(placement DEPENDS troupe::codec)
