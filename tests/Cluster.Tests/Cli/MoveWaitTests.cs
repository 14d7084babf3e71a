using System.Net;
using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class MoveWaitTests
{
    private const string Moving =
        """{"state":"moving","pending":9,"progress":{"isFinished":false,"partitionsDone":3,"partitionsLeft":9,"secondsLeft":20}}""";

    private const string Finished = """{"state":"done","progress":{"isFinished":true}}""";
    private const string NotReady = """{"error":"NotReady","message":"n1 is starting."}""";
    private const string Forbidden = """{"error":"Forbidden","message":"Access is denied."}""";

    /// <summary>Stands for a request to which no server responds.</summary>
    private const string Down = "";

    private readonly InstantTime _time = new();
    private readonly List<string> _lines = [];
    private int _requests;

    [Fact]
    public async Task Wait_should_continue_through_a_restart_and_report_each_change()
    {
        await WaitAsync(timeout: null, Moving, Moving, Down, Down, NotReady, Moving, Finished);

        const string Progress = "moving: 3 of 12 partition replicas, 0 B/s, time left: 20 s";
        Assert.Equal([Progress, $"{Progress}; No server responded.", $"{Progress}; n1 is starting.", Progress], _lines);
        Assert.Equal(7, _requests);
    }

    [Fact]
    public async Task Timeout_should_fail_and_name_what_holds_up_the_moves()
    {
        const string Paused = """{"state":"moving","pending":9,"progress":{"members":[{"name":"n4","paused":true},{"error":"full"}]}}""";

        var error = await Assert.ThrowsAsync<CliException>(() => WaitAsync(TimeSpan.FromSeconds(12), Paused));

        Assert.Equal((ExitCode.Failed, TimeSpan.FromSeconds(12)), (error.ExitCode, _time.Elapsed));
        Assert.Contains("n4 (and 1 other node): paused", error.Message, StringComparison.Ordinal);
        Assert.Equal(3, _lines.Count);
    }

    [Fact]
    public async Task Lasting_outage_should_end_a_wait_without_a_timeout()
    {
        var error = await Assert.ThrowsAsync<CliException>(() => WaitAsync(timeout: null, Moving, Down));

        Assert.Equal((ExitCode.Unavailable, MoveWait.OutageLimit), (error.ExitCode, _time.Elapsed));
    }

    [Fact]
    public async Task Timeout_without_any_response_should_be_reported_as_an_outage()
    {
        var error = await Assert.ThrowsAsync<CliException>(() => WaitAsync(TimeSpan.FromSeconds(1), Down));

        Assert.Equal(ExitCode.Unavailable, error.ExitCode);
    }

    [Fact]
    public async Task Exit_of_a_leaving_server_should_end_the_wait_at_once()
    {
        const string Leaving = """{"node":"n1","leaving":true,"progress":{"isFinished":false}}""";

        var error = await Assert.ThrowsAsync<CliException>(() => WaitAsync(timeout: null, Leaving, Down));

        Assert.Equal((ExitCode.Unavailable, 2), (error.ExitCode, _requests));
        Assert.Contains("n1 has probably left the cluster", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rejected_request_should_not_be_repeated()
    {
        var error = await Assert.ThrowsAsync<CliException>(() => WaitAsync(timeout: null, Forbidden));

        Assert.Equal(("Forbidden", 1), (error.Error, _requests));
    }

    /// <summary>Waits for a server that sends these responses, and then repeats the last one.</summary>
    private Task<KvResponse> WaitAsync(TimeSpan? timeout, params string[] responses)
    {
        var wait = new MoveWait(_ => Task.FromResult(Respond(responses[Math.Min(_requests++, responses.Length - 1)])), _time)
        {
            Timeout = timeout,
            Report = _lines.Add,
        };
        return wait.RunAsync(ringEpoch: 0, CancellationToken.None);
    }

    private static KvResponse Respond(string body) => new()
    {
        Server = new Uri("http://127.0.0.1"),
        Body = Encoding.UTF8.GetBytes(body),
        Status = body switch
        {
            Down => throw new CliException(ExitCode.Unavailable, "No server responded."),
            NotReady => HttpStatusCode.ServiceUnavailable,
            Forbidden => HttpStatusCode.Forbidden,
            _ => HttpStatusCode.OK,
        },
    };

    /// <summary>A clock that jumps to the end of each delay.</summary>
    private sealed class InstantTime : TimeProvider
    {
        public TimeSpan Elapsed { get; private set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Elapsed += dueTime;
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
