using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class MergeableUpdateTests
{
    private const string Key = "likes";

    private static readonly NotEnoughReplicas NoQuorum = new(2, 1);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Sloppy_read_should_be_followed_by_one_write_with_only_its_context()
    {
        await using var kv = CreateClient();
        await kv.Store.PutAsync(Key, new Best(1));
        kv.Intercept = (request, send) => request is Get ? Sloppy(send()) : send();

        Assert.Equal(new Best(2), await kv.UpdateAsync<Best>(Key, best => new(best!.Score + 1)));

        Assert.Equal(2, kv.Requests.Count);
        Assert.True(kv.Requests[1] is Put { Condition.Kind: WriteConditionKind.None, Context.IsEmpty: false });
    }

    [Fact]
    public async Task Condition_without_a_quorum_should_be_dropped_only_by_a_mergeable_update_that_is_not_strict()
    {
        await using var kv = CreateClient();
        kv.Intercept = (request, send) => IsConditional(request) ? NoQuorum : send();

        Assert.Equal(1, await IncrementAsync(kv));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => kv.UpdateAsync<int>(Key, n => n + 1));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => IncrementAsync(kv, new() { IsStrict = true }));
        Assert.Equal(1, await kv.Store.GetValueAsync<int>(Key));
    }

    [Fact]
    public async Task Condition_should_be_kept_if_a_missing_key_has_no_context()
    {
        await using var kv = CreateClient();
        kv.Intercept = (request, send) => request is Get ? new NotFound(default) : IsConditional(request) ? NoQuorum : send();

        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => IncrementAsync(kv));
    }

    [Fact]
    public async Task Update_at_level_one_should_need_only_one_replica()
    {
        await using var kv = CreateClient();
        kv.Intercept = (request, send) => IsConditional(request) || (request is Get get && get.R != Consistency.One) ? NoQuorum : send();

        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => IncrementAsync(kv));
        Assert.Equal(1, await IncrementAsync(kv, new() { Consistency = Consistency.One }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Write_with_an_unknown_outcome_should_be_resent_without_running_the_function_again(bool tookEffect)
    {
        await using var kv = CreateClient();
        await kv.Store.PutAsync(Key, 1);
        kv.Intercept = (request, send) =>
        {
            if (!IsConditional(request)) return send();
            if (tookEffect) send();
            kv.Store.SendAsync(new Put(Key, "0"));
            return new RequestTimeout(0, 0);
        };
        var calls = 0;

        Assert.Equal(2, await kv.UpdateAsync<int>(Key, n => n + ++calls, Math.Max));

        var writes = kv.Requests.OfType<Put>().ToList();
        Assert.Equal(1, calls);
        Assert.Equal(writes[0].WriteId!.Value.AsRetry(), writes[1].WriteId);
        Assert.Equal([0, 2], (await kv.Store.GetEntryAsync<int>(Key)).Siblings.Order());
    }

    [Fact]
    public async Task Rejected_retry_should_be_reported_as_an_unknown_outcome()
    {
        await using var kv = CreateClient();
        kv.Intercept = (request, send) => request switch
        {
            Get => send(),
            _ when IsConditional(request) => new RequestTimeout(0, 0),
            _ => new TooManySiblings(100),
        };

        var error = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => IncrementAsync(kv));

        Assert.True(error.Retry is WriteRequest { WriteId.IsRetry: true, Timeout: null });
        Assert.IsType<Written>(await kv.Store.SendAsync(error.Retry!));
    }

    [Fact]
    public async Task Existing_strong_key_should_keep_its_condition()
    {
        await using var kv = CreateClient(isStrong: true);
        await kv.Store.PutAsync(Key, 1);
        kv.Intercept = (request, send) => IsConditional(request) ? NoQuorum : send();

        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => IncrementAsync(kv));
        Assert.Single(kv.Requests.OfType<Put>());
    }

    [Fact]
    public async Task Missing_strong_key_should_not_be_overwritten_by_a_write_with_only_a_context()
    {
        await using var kv = CreateClient(isStrong: true);
        kv.Intercept = (request, send) =>
        {
            if (request is not Put { Condition.Kind: WriteConditionKind.DoesNotExist }) return send();
            kv.Store.SendAsync(new Put(Key, "10"));
            return NoQuorum;
        };

        Assert.Equal(11, await IncrementAsync(kv));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Update_should_build_on_a_last_write_that_its_read_misses(bool isSloppy)
    {
        await using var kv = CreateClient();
        await kv.Store.PutAsync(Key, 1);
        var stale = await kv.Store.SendAsync(new Get(Key));
        Assert.Equal(2, await IncrementAsync(kv, new() { TimeToLive = TimeSpan.FromHours(2) }));
        kv.Intercept = ReadsReturn(isSloppy ? Sloppy(stale) : stale);
        _time.Advance(TimeSpan.FromHours(1));

        Assert.Equal((3, 4), (await IncrementAsync(kv), await IncrementAsync(kv)));

        Assert.Equal([4], (await kv.Store.GetEntryAsync<int>(Key)).Siblings);
        _time.Advance(TimeSpan.FromHours(1));
        Assert.False((await kv.Store.GetEntryAsync<int>(Key)).Exists);
        Assert.Equal(1, await IncrementAsync(kv));
    }

    [Fact]
    public async Task Update_should_not_bring_back_a_value_that_the_last_update_deleted()
    {
        await using var kv = CreateClient();
        await kv.Store.PutAsync(Key, 5);
        kv.Intercept = ReadsReturn(Sloppy(await kv.Store.SendAsync(new Get(Key))));

        await kv.UpdateAsync<int>(Key, (_, update) => update.Delete(), Math.Max);

        Assert.False((await kv.Store.GetEntryAsync<int>(Key)).Exists);
        Assert.Equal(1, await IncrementAsync(kv));
    }

    [Fact]
    public async Task Update_should_see_a_later_delete_in_a_sloppy_read()
    {
        await using var kv = CreateClient();
        await IncrementAsync(kv);
        await kv.Store.DeleteAsync(Key);
        kv.Intercept = (request, send) => request is Get ? Sloppy(send()) : send();

        Assert.Equal(1, await IncrementAsync(kv));
    }

    [Fact]
    public async Task Update_should_not_bring_back_a_key_that_the_cluster_reports_as_purged()
    {
        await using var kv = CreateClient();
        var missing = await kv.Store.SendAsync(new Get(Key));
        await IncrementAsync(kv);
        kv.Intercept = (request, send) => request is Get ? missing : send();

        Assert.Equal(0, (await kv.UpdateAsync<int>(Key, (_, update) => update.Abort(), Math.Max)).Value);
    }

    [Fact]
    public async Task Key_without_a_record_should_count_as_purged_once_the_last_write_is_old()
    {
        await using var kv = CreateClient();
        var missing = Sloppy(await kv.Store.SendAsync(new Get(Key)));
        await IncrementAsync(kv);
        kv.Intercept = ReadsReturn(missing);

        Assert.Equal(2, await IncrementAsync(kv));
        _time.Advance(LastWrite.UnverifiedLifetime);
        Assert.Equal(1, await IncrementAsync(kv));
    }

    [Fact]
    public void Last_writes_should_drop_the_least_recently_written_key_at_the_limit()
    {
        var writes = new LastWrites(_time, limitBytes: 25_000);
        foreach (var key in (string[])["a", "b", "a", "c"])
            writes.Add(key, new Put(key, new string('x', 10_000)), new Written(default, "", ""));

        Assert.Null(writes.Find("b"));
        Assert.NotNull(writes.Find("a"));
        Assert.NotNull(writes.Find("c"));
    }

    [Fact]
    public void Context_of_a_write_with_siblings_should_be_included_only_with_its_dot()
    {
        var actor = new VersionActor(new ReplicaId(7), 1);
        var seal = new ContextSeal(new byte[32], [actor.Replica]);
        var written = Summarize(counter: 1, ownDot: new Dot(actor, 3));

        Assert.False(Summarize(counter: 2).Includes(written));
        Assert.True(Summarize(counter: 3).Includes(written));
        Assert.Equal(300UL, written.PurgeNumber);

        ContextSummary Summarize(ulong counter, Dot ownDot = default) => ContextSummary.Of(
            seal.Seal(new CausalContext(VersionVector.Empty.With(new Dot(actor, counter)), default, 300) { OwnDot = ownDot }))!;
    }

    private static Task<int> IncrementAsync(IAkkaKvClient kv, AkkaKvWriteOptions? options = null) =>
        kv.UpdateAsync<int>(Key, n => n + 1, Math.Max, options);

    private static bool IsConditional(IClientRequest request) => request is WriteRequest { Condition.Kind: not WriteConditionKind.None };

    private static ClientReply Sloppy(ClientReply read) =>
        read is Found found ? found with { IsSloppy = true } : (NotFound)read with { IsSloppy = true };

    /// <summary>The replicas that have anything newer are down.</summary>
    private static Func<IClientRequest, Func<ClientReply>, ClientReply> ReadsReturn(ClientReply read) => (request, send) => request switch
    {
        Get { Context.IsEmpty: true } => read,
        Get => NoQuorum,
        _ => send(),
    };

    private InterceptedClient CreateClient(bool isStrong = false) =>
        new(InMemoryAkkaKv.WithStrongPrefixes(isStrong ? [Key] : [], new AkkaKvOptions { TimeProvider = _time }));

    private sealed record Best(int Score) : IMergeable<Best>
    {
        public Best Merge(Best other) => other.Score > Score ? other : this;
    }

    private sealed class InterceptedClient(InMemoryAkkaKv store) : IAkkaKvClient
    {
        public InMemoryAkkaKv Store => store;

        public List<IClientRequest> Requests { get; } = [];

        /// <summary>Responds to a request. The second argument passes it to the store.</summary>
        public Func<IClientRequest, Func<ClientReply>, ClientReply> Intercept { get; set; } = (_, send) => send();

        public AkkaKvOptions Options => store.Options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            Requests.Add(request);
            return Task.FromResult(Intercept(request, () => store.SendAsync(request, cancellationToken).Result));
        }

        public ValueTask DisposeAsync() => store.DisposeAsync();
    }
}
