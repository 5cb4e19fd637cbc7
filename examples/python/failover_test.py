from xml.etree import ElementTree

import failover


def test_the_counter_survives_both_kills_and_is_drawn():
    run = failover.record(calls_between_kills=2)
    for texts in failover.TEXTS.values():
        shown = "".join(ElementTree.fromstring(failover.draw(run, texts)).itertext())
        assert texts[0].format(calls=6, count=6) in shown
        assert shown.count("kill -9") == 2
