namespace AkkaKv.Testing;

/// <summary>The workload of a <see cref="CheckedLoad"/>. Each client numbers its writes from 0.</summary>
/// <param name="NodeOf">Selects a node's HTTP address by request number. Throws <see cref="HttpRequestException"/> if it has none.</param>
public sealed record LoadOptions(Func<int, Uri> NodeOf)
{
    public int Clients { get; init; } = 4;

    /// <summary>The total request rate, or null for no limit.</summary>
    public int? PerSecond { get; init; }

    /// <summary>Returns the key for a client and a write number. Clients must not share keys.</summary>
    public Func<int, int, string> KeyOf { get; init; } = (client, number) => $"client-{client}-{number % 100}";

    /// <summary>Distinguishes the values of workloads that write the same keys.</summary>
    public string ValuePrefix { get; init; } = "";

    /// <summary>Given a write's number, selects the write whose key is read next. Null for no reads.</summary>
    public Func<int, int>? ReadAfter { get; init; } = number => number;

    /// <summary>The query string. Strict by default, because with a sloppy quorum a read may legitimately miss a write.</summary>
    public string Query { get; init; } = "strict=true";

    /// <summary>How long a request that gets 503 is retried. On an overloaded machine, too few owners may respond in time.</summary>
    public TimeSpan RetryLimit { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Also retries requests that get no response.</summary>
    public bool RetriesUncertainRequests { get; init; }

    /// <summary>Sends requests to these nodes in turn.</summary>
    public static LoadOptions Through(params Uri[] nodes) => new(number => nodes[number % nodes.Length]);
}
