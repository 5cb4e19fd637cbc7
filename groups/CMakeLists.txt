troupe_folder(groups APART DEPENDS troupe::actors)
troupe_use_precompiled(actors troupe_groups)
