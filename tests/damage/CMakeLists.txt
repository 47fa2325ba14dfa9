cairn_suite(damage_sample ci 3 ENVIRONMENT CAIRN_SEED=1 COMMAND matrix_test.py --sample)
cairn_suite(damage_metaserver_files full 6 SCALES COMMAND matrix_test.py --meta)
cairn_suite(damage_chunkserver_files full 6 SCALES COMMAND matrix_test.py --chunk)
cairn_suite(damage_old_metaservers full 4 COMMAND old_metaservers_test.py)
