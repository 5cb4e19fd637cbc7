# Only the tests link this library, and it is not installed.
troupe_folder(placement DEPENDS troupe::raft)
set_target_properties(troupe_placement PROPERTIES EXCLUDE_FROM_ALL ON)
