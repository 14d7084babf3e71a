using System.Text;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>The requests that reach each limit. Enumerating a case loads its data, so each request must run before the next is taken.</summary>
/// <param name="server">Loads and verifies the data.</param>
/// <param name="prefix">An unused key prefix.</param>
/// <param name="percent">The size in percent of the limit.</param>
internal sealed class LimitCases(BulkConnection server, string prefix, int percent)
{
    private const int KeyLimit = 32_768;
    private const int CommandLimit = 100_000;
    private const int MemberLimit = 200_000;
    private const int LimitKibibytes = 64 * 1024;
    private const int LargeElements = 1_000_000;
    private const int BatchElements = 2_000;
    private const int BatchKeys = 500;

    private const string ChainScript = """
        local key, count = KEYS[1], 0
        while key ~= 'end' do
            local following = redis.call('GET', key)
            if ARGV[1] then redis.call('SET', key, ARGV[1]) end
            key = following
            count = count + 1
        end
        return count
        """;

    private readonly Random _random = new(1);
    private readonly string _key = $"{prefix}:collection";

    public static OrderedDictionary<string, Func<LimitCases, IEnumerable<LimitRequest>>> All { get; } = new()
    {
        ["keys"] = cases => [cases.SetKeys(KeyLimit, valueBytes: 100)],
        ["chain"] = cases => cases.FollowChain(),
        ["commands"] = cases => [cases.Push()],
        ["values"] = cases => [cases.SetKeys(LimitKibibytes / 64, valueBytes: 64 * 1024)],
        ["zadd"] = cases => [cases.AddMembers()],
        ["store"] = cases => cases.Store(),
        ["reply"] = cases => [cases.ReadList()],
        ["trim"] = cases => cases.Trim(),
        ["lrem"] = cases => [cases.RemoveLast()],
    };

    private static string[][] Multi(IEnumerable<string[]> commands) => [["MULTI"], .. commands, ["EXEC"]];

    private LimitRequest SetKeys(int limit, int valueBytes)
    {
        var keys = Keys(limit);
        var values = Values(limit, valueBytes);
        return new LimitRequest(
            $"MULTI of {keys.Length:N0} SET of {valueBytes:N0} bytes",
            Multi(keys.Zip(values, (key, value) => new[] { "SET", key, value })),
            reply => reply.Texts.Count(text => text == "OK") == keys.Length && ValuesOf(keys).SequenceEqual(values),
            () => ValuesOf(keys).All(value => value is null));
    }

    private IEnumerable<LimitRequest> FollowChain()
    {
        var keys = Keys(KeyLimit);
        string[] links = [.. keys[1..], "end"];
        foreach (var batch in keys.Zip(links).Chunk(BatchKeys))
            server.Call(["MSET", .. batch.SelectMany(pair => new[] { pair.First, pair.Second })]);

        yield return new LimitRequest(
            $"Script reads a chain of {keys.Length:N0} keys", [["EVAL", ChainScript, "1", keys[0]]], reply => reply.Is(keys.Length), IsIntact);
        yield return new LimitRequest(
            $"Script updates a chain of {keys.Length:N0} keys",
            [["EVAL", ChainScript, "1", keys[0], "visited"]],
            reply => reply.Is(keys.Length) && ValuesOf(keys).All(value => value == "visited"),
            IsIntact);

        bool IsIntact() => ValuesOf(keys).SequenceEqual(links);
    }

    private LimitRequest Push()
    {
        var elements = Uuids(CommandLimit);
        return new LimitRequest(
            $"MULTI of {elements.Length:N0} RPUSH",
            Multi(elements.Select(element => new[] { "RPUSH", _key, element })),
            reply => reply.Items.Length == elements.Length && HasList(elements),
            () => IsMissing(_key));
    }

    private LimitRequest AddMembers()
    {
        var members = Uuids(MemberLimit);
        return new LimitRequest(
            $"ZADD of {members.Length:N0} members",
            [["ZADD", _key, .. members.SelectMany((member, score) => new[] { $"{score}", member })]],
            reply => reply.Is(members.Length) && HasSortedSet(_key, members),
            () => IsMissing(_key));
    }

    private IEnumerable<LimitRequest> Store()
    {
        var members = LoadSortedSet(MemberLimit);
        var overlap = $"{prefix}:overlap";
        var union = $"{prefix}:union";
        var copy = $"{prefix}:copy";
        server.Call(["ZADD", overlap, .. members.Take(BatchElements).SelectMany(member => new[] { "0", member })]);

        yield return new LimitRequest(
            $"ZUNIONSTORE of {members.Length:N0} members",
            [["ZUNIONSTORE", union, "2", _key, overlap]],
            reply => reply.Is(members.Length) && HasSortedSet(union, members),
            () => IsMissing(union));
        yield return new LimitRequest(
            $"COPY of {members.Length:N0} members", [["COPY", _key, copy]], reply => reply.Is(1) && HasSortedSet(copy, members), () => IsMissing(copy));
    }

    private LimitRequest ReadList()
    {
        // With its framing, an element takes just under 1 KiB of the reply.
        var elements = Values(LimitKibibytes, 1_014);
        LoadList(elements);
        return new LimitRequest(
            $"LRANGE reply of {elements.Length / 1024.0:0.#} MiB",
            [["LRANGE", _key, "0", "-1"]],
            reply => reply.Texts.SequenceEqual(elements),
            () => HasList(elements));
    }

    private IEnumerable<LimitRequest> Trim()
    {
        var members = LoadSortedSet(LargeElements);
        var tenth = members.Length / 10;
        yield return new LimitRequest(
            $"ZREMRANGEBYSCORE, a tenth of {members.Length:N0}",
            [["ZREMRANGEBYSCORE", _key, "-inf", $"({tenth}"]],
            reply => reply.Is(tenth) && HasSortedSet(_key, members, removed: tenth),
            () => HasSortedSet(_key, members));

        var removed = server.Call("ZCARD", _key).Is(members.Length) ? 0 : tenth;
        yield return new LimitRequest(
            $"ZREMRANGEBYSCORE, the rest of {members.Length:N0}",
            [["ZREMRANGEBYSCORE", _key, "-inf", $"{members.Length}"]],
            reply => reply.Is(members.Length - removed) && IsMissing(_key),
            () => HasSortedSet(_key, members, removed));
    }

    private LimitRequest RemoveLast()
    {
        var elements = Uuids(LargeElements);
        LoadList(elements);
        return new LimitRequest(
            $"LREM of the last of {elements.Length:N0}",
            [["LREM", _key, "1", elements[^1]]],
            reply => reply.Is(1) && HasList(elements[..^1]),
            () => HasList(elements));
    }

    private string[] Keys(int limit) => [.. Uuids(limit).Select(id => $"{prefix}:{id}")];

    private string[] Uuids(int limit) => Generate(limit, 16, bytes => new Guid(bytes).ToString());

    private string[] Values(int limit, int length) => Generate(limit, length, Encoding.Latin1.GetString);

    private string[] Generate(int limit, int length, Func<byte[], string> format)
    {
        var bytes = new byte[length];
        var texts = new string[limit * percent / 100];
        for (var index = 0; index < texts.Length; index++)
        {
            _random.NextBytes(bytes);
            texts[index] = format(bytes);
        }

        return texts;
    }

    private void LoadList(string[] elements)
    {
        foreach (var batch in elements.Chunk(BatchElements)) server.Call(["RPUSH", _key, .. batch]);
    }

    /// <summary>Returns the members, whose scores are their indexes.</summary>
    /// <remarks>
    /// Loading in the order of the member index saves minutes. Consecutive members go to different tenths of the score range, so removing
    /// a tenth still affects every page of that index.
    /// </remarks>
    private string[] LoadSortedSet(int limit)
    {
        var ids = Uuids(limit);
        var entries = ids.OrderBy(id => (ReadOnlyMemory<byte>)MemberIndex.KeyOf(Encoding.UTF8.GetBytes(id)), KeyComparer.Instance)
            .Select((id, index) => (Member: id, Score: (index % 10 * (ids.Length / 10)) + (index / 10))).ToList();
        foreach (var batch in entries.Chunk(BatchElements))
            server.Call(["ZADD", _key, .. batch.SelectMany(entry => new[] { $"{entry.Score}", entry.Member })]);
        return [.. entries.OrderBy(entry => entry.Score).Select(entry => entry.Member)];
    }

    private IEnumerable<string?> ValuesOf(string[] keys) => keys.Chunk(64).SelectMany(batch => server.Call(["MGET", .. batch]).Texts);

    private bool IsMissing(string key) => server.Call("EXISTS", key).Is(0);

    private bool HasList(string[] elements) => server.Call("LLEN", _key).Is(elements.Length) && HasRange("LRANGE", _key, elements);

    /// <summary>Compares all members in score order, and looks up a sample of present and removed members.</summary>
    private bool HasSortedSet(string key, string[] members, int removed = 0)
    {
        var sample = Enumerable.Range(0, BatchKeys).Select(_ => _random.Next(members.Length)).ToList();
        var scores = server.Call(["ZMSCORE", key, .. sample.Select(index => members[index])]).Texts;
        return scores.SequenceEqual(sample.Select(index => index < removed ? null : $"{index}"))
            && server.Call("ZCARD", key).Is(members.Length - removed)
            && HasRange("ZRANGE", key, members[removed..]);
    }

    private bool HasRange(string command, string key, string[] expected) => Enumerable.Range(0, expected.Length).Chunk(BatchElements)
        .SelectMany(ranks => server.Call(command, key, $"{ranks[0]}", $"{ranks[^1]}").Texts).SequenceEqual(expected);
}
