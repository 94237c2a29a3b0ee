"""Job tables: their spellings, mappings and errors."""

import gzip
from datetime import datetime, timedelta

import pytest
from support.builders.scenarios import summary_of, table, write_scenario

from kubestow.instances.scenarios.loader import load_scenario
from kubestow.models.errors import InputError
from kubestow.models.inputs.scenario import SECOND
from kubestow.models.kubernetes.requests import pod_requests
from kubestow.simulation.engine import Simulation

CLEAN = "name,arrival,duration,cpu,memory\na,0,5400,0.5,1Gi\nb,1500.5,90,2,512Mi\n"
JOBS = [
    ("a", 0, 5400, {"cpu": 500, "memory": 2**30}),
    ("b", 1500.5, 90, {"cpu": 2000, "memory": 2**29}),
]


def load(folder, text, scenario=None, **options):
    return load_scenario(write_scenario(folder, table(folder, text, **options), nodes=2, **scenario or {}))


def jobs(folder, text, **options):
    return load(folder, text, **options).events[0].action.jobs


def read(folder, text, **options):
    return [
        (job.name, job.at / SECOND, job.runs_for / SECOND, pod_requests(job.pod))
        for job in jobs(folder, text, **options)
    ]


@pytest.mark.parametrize(
    "text",
    [
        CLEAN,
        CLEAN.replace("\n", "\r\n").encode("utf-8-sig"),
        CLEAN.replace(",", "\t").encode("utf-16"),
        ("Jobs für März\n\n" + CLEAN + ",,,,\n").encode(),
        gzip.compress(CLEAN.encode(), mtime=0),
        "sep=;\n" + CLEAN.replace(",", ";").replace(".", ","),
        'Name, Arrival, Duration, CPU, Memory\nB,"1,500.50",0:01:30,2.0,512 MiB\nA,0,1h30m,500m,1 GiB\n',
        "name;arrival;duration;cpu;memory\na;0;5 400;0,50;1Gi\nb;1.500,5;9,0E+01;2;512Mi\n",
        "name,arrival,duration,cpu,memory\na,1772352000,0-01:30:00,.5,1Gi\nb,1772353500.5,90s,2,512Mi\n",
        "name,arrival,end,cpu,memory\na,2026-03-01 8:00 UTC,2026-03-01T10:30:00+01:00,.5,1Gi\n"
        "b,2026/03/01 08:25:00.5Z,2026-03-01T08:26:30.5Z,2,512Mi\n",
    ],
    ids=range(10),
)
def test_spellings_give_the_same_jobs(tmp_path, text):
    assert read(tmp_path, text) == JOBS


def test_mapping_of_a_table_without_a_header(tmp_path):
    columns = {
        "arrival": {"column": "submitted", "unit": "ms"},
        "duration": {"column": "Run Time", "unit": "30s"},
        "requests": {"cpu": {"column": "plan_cpu", "unit": 0.01}, "memory": {"column": "mem", "unit": "Mi"}},
    }
    header = ["name", "submitted", "Run Time", "plan_cpu", "mem"]
    assert read(tmp_path, "a,0,180,50,1024\nb,1500500,3,200,512\n", header=header, columns=columns) == JOBS


def test_parquet_with_typed_columns(tmp_path):
    arrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    start = datetime.fromisoformat("2026-03-01")
    columns = {
        "Name": ["a", "b"],
        "arrival": [start, start + timedelta(seconds=1500.5)],
        "duration": [timedelta(minutes=90), timedelta(seconds=90)],
        "cpu": [0.5, 2.0],
        "memory": [2**30, 2**29],
        "gpu": [float("nan"), None],
    }
    parquet.write_table(arrow.table(columns), tmp_path / "typed")
    assert read(tmp_path, (tmp_path / "typed").read_bytes(), name="jobs.parquet") == JOBS


def test_gangs_priorities_and_labels(tmp_path):
    text = (
        "when,duration,workers,gpus,class,label.team\n02/01/2026,1,2,16,high,Team A\n01/01/2026,1,,1,low,\n"
    )
    columns = {
        "arrival": {"column": "when", "format": "%d/%m/%Y"},
        "count": "workers",
        "requests": {"nvidia.com/gpu": {"column": "gpus", "per": "job"}},
        "priority": {"column": "class", "values": {"high": "system-node-critical", "low": -1}},
    }
    single, gang = jobs(tmp_path, text, columns=columns)
    assert (single.size, single.pod.spec.priority, single.pod.metadata.labels) == (1, -1, {})
    assert (gang.at, gang.size, pod_requests(gang.pod)) == (86400 * SECOND, 2, {"nvidia.com/gpu": 8})
    assert gang.pod.spec.priority_class_name == "system-node-critical"
    assert gang.pod.metadata.labels == {"team": "Team_A"}


@pytest.mark.parametrize(
    "header, row, message",
    [
        ("cpu", "soon,1,1", "row 3: arrival: must be a time such as"),
        ("cpu", "01/02/2026,1,1", "row 3: arrival: .* give the column a format"),
        ("cpu", "0,,1", "row 3: duration: required"),
        ("cpu", "0,#N/A,1", "row 3: duration: must be a time .* not '#N/A'"),
        ("cpu", "0,-1,1", "row 3: duration: must not be negative"),
        ("cpu", "0,1e99,1", "row 3: duration: .* over 30 years"),
        ("cpu", '0,"1,500",1', "row 3: duration: '1,500' is ambiguous"),
        ("cpu", "0,1,lots", "row 3: cpu: 'lots' is not a quantity"),
        ("cpu", "0,1", "row 3: has 2 cells"),
        ("cpu", "0,1,5", "row 3: can never run: no node has enough cpu"),
        ("cpu", "2026-03-01,1,1", "row 3: arrival: '2026-03-01' is a date, unlike most"),
        ("cpu", "1772352000,1,1", "arrival: spans more than 30 years"),
        ("cpu", "0,1,#N/A", "row 3: cpu: '#N/A' is not a quantity"),
        ("memory", "0,1,512m", "row 3: memory: 512m would be thousandths"),
        ("memory", "0,1,16", "row 3: memory: 16 would be bytes"),
        ("gpu", "0,1,0.5", "row 3: gpu: .* must be whole"),
        ("count", "0,1,1.5", "row 3: count: must be an integer"),
        ("priority", "0,1,high", "row 3: priority: 'high' is no integer or PriorityClass"),
        ("duration", "0,1,1", "duration: appears twice"),
    ],
)
def test_bad_row_is_named(tmp_path, header, row, message):
    with pytest.raises(InputError, match=f"jobs.csv: {message}"):
        load(tmp_path, f"arrival,duration,{header}\n0,1,\n{row}\n")


@pytest.mark.parametrize(
    "text, options, message",
    [
        ("submit,duration\n0,1\n", {}, "arrival: no such column; .* the header has submit, duration"),
        (CLEAN, {"columns": {"priority": "prio"}}, "prio: no such column"),
        (CLEAN, {"columns": {"arival": "x"}}, r"jobs.columns.arival: unknown field"),
        (CLEAN, {"onEviction": "retry"}, "must be one of 'restart', 'drop', 'resume'"),
        (CLEAN, {"sample": 0}, "sample: must be above 0"),
        ("arrival,duration\n", {}, "has no valid row"),
        ("arrival,duration\n46082.33,1\n46083,1\n", {}, "could be seconds or a spreadsheet's dates"),
        (CLEAN + "Total,1500.5,5490,2.5,\n", {}, "row 4: name: is a spreadsheet's total"),
        ("", {}, "arrival: no such column"),
        (b"PAR1 cut off", {}, "Parquet"),
        ("arrival;duration\n0;1.500\n", {}, "'1.500' is ambiguous"),
    ],
)
def test_bad_table_is_rejected(tmp_path, text, options, message):
    with pytest.raises(InputError, match=message):
        load(tmp_path, text, **options)


def test_labels_in_other_scripts_stay_distinct(tmp_path):
    text = "arrival,duration,label.team\n0,1,视觉\n0,1,语音\n0,1,e\u0301\n0,1,\u00e9\n"
    vision, speech, decomposed, composed = (job.pod.metadata.labels["team"] for job in jobs(tmp_path, text))
    assert vision != speech != decomposed == composed


def test_pods_are_limited(tmp_path):
    text = "arrival,duration,count\n" + "0,1,100000\n" * 2
    with pytest.raises(InputError, match="row 3: exceeds the limit of 150000 pods"):
        load(tmp_path, text, {"duration": 9})


def test_what_is_left_out_gets_a_note(tmp_path):
    text = "arrival,duration,cpu,prio\n0,1,1,1\n0,NaN,1,1\n0,1,9,1\n0,1,1,1\n0,1,1,1\n"
    scenario = load(tmp_path, text, skipInvalid=True, rows=4)
    assert len(scenario.events[0].action.jobs) == 2
    assert [note.partition("jobs.csv: ")[2] for note in scenario.notes] == [
        "read 2 jobs, arriving at once, mean run time 1 s; requests: cpu 25 %",
        "columns that are not read: prio",
        "rows skipped: 2, such as row 3: duration: 'NaN' is a missing value",
    ]


def test_openb_is_replayed_with_its_times(tmp_path):
    (tmp_path / "nodes.csv").write_text(
        "sn,cpu_milli,memory_mib,gpu,model\nv,8000,8192,1,V100\nt,8000,8192,1,T4\n"
    )
    pods = (
        "name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,pod_phase,creation_time,deletion_time,scheduled_time\n"
        "a,1000,1024,1,600,T4,LS,Running,0,110,10\nb,1000,1024,1,600,T4,BE,Pending,20,50,\n"
    )
    path = write_scenario(tmp_path, table(tmp_path, pods), cluster={"openb": "nodes.csv"}, groupBy=["qos"])
    groups = summary_of(path)["jobs"]["groups"]
    assert {name: group["completionSeconds"]["max"] for name, group in groups.items()} == {
        "qos=BE": 110,
        "qos=LS": 100,
    }


def test_new_requests_do_not_rebuild_the_index(tmp_path):
    scenario = load(tmp_path, "arrival,duration,cpu\n" + "".join(f"{9 * k},1,{k}m\n" for k in range(1, 30)))
    simulation = Simulation(scenario)
    assert (len(simulation.run().waits), simulation.world.index.rebuilds) == (29, 1)


@pytest.mark.parametrize("invalid", ["soon,5,1", "0,long,1", "0,5,many", "0,5,99", "0,-5,1"])
def test_skip_invalid_is_suggested_only_if_a_row_would_remain(tmp_path, invalid):
    text = f"arrival,duration,cpu\n{invalid}\n{invalid}\n"
    with pytest.raises(InputError, match=r"row 2.*; the table has no valid row$"):
        load(tmp_path, text)
    with pytest.raises(InputError, match=r"row 2.*; skipInvalid: true leaves out such rows$"):
        load(tmp_path, text + "0,5,1\n")
