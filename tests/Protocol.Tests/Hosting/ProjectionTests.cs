using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using AkkaKv.Hosting;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>A projection that concatenates events, so that its result shows any loss, duplicate or reordering.</summary>
public sealed class ProjectionTests : IAsyncLifetime, IDisposable
{
    private const string OffsetKey = "view/offset";
    private const string ResultKey = "view/text";

    private readonly TestHosts _hosts = new();
    private InMemoryAkkaKv _store = null!;
    private InterceptingClient _client = null!;
    private ActorSystem _system = null!;

    public async Task InitializeAsync()
    {
        _store = InMemoryAkkaKv.WithStrongPrefixes(["view/"]);
        _client = new InterceptingClient(_store);
        _system = await _hosts.StartAsync(_store, akka => akka.WithAkkaKvPersistence(
            journal => journal.AllEvents = true, snapshots: null, journal => journal.AddReadEventAdapter<Splitter>("split", [typeof(string)])));
    }

    public Task DisposeAsync() => _hosts.StopAsync();

    public void Dispose() => _store.DisposeAsync().AsTask().GetAwaiter().GetResult();

    [Fact]
    public async Task Restart_after_a_failed_handler_should_continue_with_the_failed_event()
    {
        await JournalWriter.WriteAsync(_system, "log", "a", "b", "cd", "e");
        var failing = Projection(async (tx, envelope) =>
        {
            await AppendAsync(tx, envelope);
            if (envelope.Event is "d") throw new FormatException();
        });

        await Assert.ThrowsAsync<FormatException>(() => failing.CatchUpAsync());
        Assert.Equal("ab", await ResultAsync());
        Assert.Equal("""{"offset":2,"tag":null}""", await _store.GetValueAsync<string>(OffsetKey));

        await Projection().CatchUpAsync();
        Assert.Equal("abcde", await ResultAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Crash_during_a_commit_should_apply_each_event_once(bool isCommitted)
    {
        await JournalWriter.WriteAsync(_system, "log", "a", "b", "c");
        using var crash = new CancellationTokenSource();
        InterceptFirstCommit(async commit =>
        {
            if (isCommitted) await _store.SendAsync(commit);
            await crash.CancelAsync();
            throw new OperationCanceledException(crash.Token);
        });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Projection().RunAsync(crash.Token));
        Assert.Equal(isCommitted, await ResultAsync() is not null);
        await Projection().CatchUpAsync();
        Assert.Equal("abc", await ResultAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Unknown_outcome_should_apply_each_event_once(bool isCommitted)
    {
        await JournalWriter.WriteAsync(_system, "log", "a", "b", "c");
        Transact delayed = null!;
        InterceptFirstCommit(async commit =>
        {
            delayed = commit;
            if (isCommitted) await _store.SendAsync(commit);
            return new RequestTimeout(0, 2);
        });

        await Projection().CatchUpAsync();
        await _store.SendAsync(delayed);
        Assert.Equal("abc", await ResultAsync());
    }

    [Fact]
    public async Task Runner_that_is_overtaken_during_its_commit_should_not_repeat_events()
    {
        // These writes read nothing, so only the offset makes the two runners conflict.
        static Task CountAsync(AkkaKvTransaction tx, EventEnvelope _)
        {
            tx.Add(ResultKey);
            return Task.CompletedTask;
        }

        await JournalWriter.WriteAsync(_system, "log", "a", "b", "c");
        InterceptFirstCommit(async commit =>
        {
            await Projection(CountAsync).CatchUpAsync();
            return await _store.SendAsync(commit);
        });

        await Projection(CountAsync).CatchUpAsync();
        Assert.Equal("3", await ResultAsync());
    }

    [Fact]
    public async Task Two_live_runners_should_apply_each_event_once_and_start_over_after_a_reset()
    {
        var expected = string.Concat(Enumerable.Range(0, 200).Select(index => (char)('a' + (index % 26))));
        using var stop = new CancellationTokenSource();
        Task[] runners = [Projection().RunAsync(stop.Token), Projection().RunAsync(stop.Token)];
        await JournalWriter.WriteAsync(_system, "log", [.. expected.Select(letter => letter.ToString())]);
        await Eventually.HoldsAsync(async () => await ResultAsync() == expected, "all events are applied");

        await _store.TransactAsync(new Transact([], [new Delete(OffsetKey), new Delete(ResultKey)]));
        await JournalWriter.WriteAsync(_system, "log", "!");
        await Eventually.HoldsAsync(async () => await ResultAsync() == expected + "!", "the result is rebuilt");

        await stop.CancelAsync();
        foreach (var runner in runners) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => runner);
    }

    [Fact]
    public async Task Batch_that_exceeds_the_limits_of_a_transaction_should_be_split()
    {
        await JournalWriter.SendAsync(_system, "log", [new object[] { "a", "b", "c", "d", "e", "f" }]);
        await Projection((tx, _) =>
        {
            for (var times = 0; times < 600; times++) tx.Add(ResultKey);
            return Task.CompletedTask;
        }).CatchUpAsync();
        Assert.Equal("3600", await ResultAsync());
    }

    [Fact]
    public async Task Offset_key_should_be_strong_and_belong_to_one_query()
    {
        await JournalWriter.WriteAsync(_system, "log", "a", new Tagged("b", ["green"]));
        await new AkkaKvProjection(_system, _client, OffsetKey, AppendAsync) { Tag = "green" }.CatchUpAsync();
        Assert.Equal("b", await ResultAsync());

        var otherQuery = await Assert.ThrowsAsync<InvalidOperationException>(() => Projection().CatchUpAsync());
        Assert.Contains("the tag 'green', not all events", otherQuery.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => new AkkaKvProjection(_system, _client, ResultKey, AppendAsync).CatchUpAsync());
        var ordinary = await Assert.ThrowsAsync<AkkaKvException>(() => new AkkaKvProjection(_system, _client, "plain", AppendAsync).CatchUpAsync());
        Assert.Contains("strong keys", ordinary.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, """{"offset":3,"tag":null}""")]
    [InlineData("green", """{"offset":3,"tag":"green"}""")]
    public async Task Offset_beyond_the_end_of_the_index_should_be_rejected(string? tag, string offset)
    {
        await JournalWriter.WriteAsync(_system, "log", new Tagged("a", ["green"]), new Tagged("b", ["green"]));
        await _store.PutAsync(OffsetKey, offset);

        var projection = new AkkaKvProjection(_system, _client, OffsetKey, AppendAsync) { Tag = tag };

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => projection.CatchUpAsync());
        Assert.Contains("offset 3, but the journal's index ends at 2", failure.Message, StringComparison.Ordinal);
    }

    private static async Task AppendAsync(AkkaKvTransaction tx, EventEnvelope envelope) =>
        tx.Put(ResultKey, await tx.GetValueAsync<string>(ResultKey) + envelope.Event);

    private AkkaKvProjection Projection(Func<AkkaKvTransaction, EventEnvelope, Task>? handler = null) =>
        new(_system, _client, OffsetKey, handler ?? AppendAsync);

    private Task<string?> ResultAsync() => _store.GetValueAsync<string>(ResultKey);

    private void InterceptFirstCommit(Func<Transact, Task<ClientReply>> handle) => _client.Intercept = request =>
    {
        if (request is not Transact { IsReadOnly: false } commit) return _store.SendAsync(request);
        _client.Intercept = null;
        return handle(commit);
    };

    /// <summary>Turns a stored string into one event per letter.</summary>
    public sealed class Splitter : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Create([.. ((string)evt).Select(object (letter) => letter.ToString())]);
    }
}
