# Random tests of two mounts of one cluster; see README.md.
cairn_suite(coherence_model_checker ci 4 COMMAND model_checker_test.py)
cairn_suite(coherence_model_quick ci 4 COMMAND model_test.py --seed 1 --seconds 15)
cairn_suite(coherence_quick ci 4 COMMAND coherence_test.py --handovers 400 --seconds 20)
cairn_suite(coherence_late_pages full 2 COMMAND late_pages_test.py)
cairn_suite(coherence_programs full 4 SCALES COMMAND programs_test.py --without this_project_is_built)
cairn_suite(coherence_build nightly 8 COMMAND programs_test.py this_project_is_built)

# The nightly tier runs these ten times as long.
cairn_suite(coherence_model full 4 SCALES COMMAND model_test.py --seconds 48)
cairn_suite(coherence_model_faults full 4 SCALES COMMAND model_test.py --seconds 30 --faults)
cairn_suite(coherence_one_file full 4 SCALES COMMAND one_file_test.py --seconds 48)
cairn_suite(coherence_one_file_alone full 4 SCALES COMMAND one_file_test.py --seconds 30 --mounts 1)
cairn_suite(coherence_one_file_faults full 4 SCALES COMMAND one_file_test.py --seconds 30 --faults)
cairn_suite(coherence_handovers full 4 SCALES COMMAND coherence_test.py --seconds 48)
