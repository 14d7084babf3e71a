using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Asks one member a question. Returns null if it does not respond.</summary>
internal delegate Task<TAnswer?> MemberQuery<in TQuestion, TAnswer>(RingMember member, TQuestion question);

/// <summary>Carries diagnostic questions and answers between members, as JSON in a <see cref="DiagnosticQuery"/>.</summary>
internal sealed class MemberQueries(NodeContext node, PeerTable peers, MemberActors actors)
{
    /// <summary>Filled before the node starts.</summary>
    private readonly Dictionary<string, Func<byte[], Task<byte[]>>> _handlers = [];

    public static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(8);

    /// <summary>Sends a query to a peer. Tests replace it to inject faults.</summary>
    public Func<RingMember, DiagnosticQuery, Task<NodeReport?>> Send { get; set; } = actors.QueryDiagnosticsAsync;

    public bool CanAsk(RingMember member) => member.ReplicaId == node.Self || peers.IsReachable(member.ReplicaId);

    /// <summary>Sets how this node answers the questions on a topic, and returns the function that asks them.</summary>
    /// <param name="topic">Part of the wire format.</param>
    /// <param name="patience">How long to wait for a peer, up to <see cref="Timeout"/>.</param>
    /// <param name="answer">Runs on the thread pool.</param>
    public MemberQuery<TQuestion, TAnswer> Define<TQuestion, TAnswer>(
        string topic, TimeSpan patience, Func<TQuestion, Task<TAnswer>> answer)
        where TAnswer : class?
    {
        _handlers.Add(topic, async json => Encode(await answer(Decode<TQuestion>(json)!).ConfigureAwait(false)));
        return async (member, question) =>
        {
            if (member.ReplicaId == node.Self) return await Task.Run(() => answer(question)).ConfigureAwait(false);
            if (!CanAsk(member)) return null;
            try
            {
                var report = await Send(member, new DiagnosticQuery(topic, Encode(question))).WaitAsync(patience).ConfigureAwait(false);
                return report is null ? null : Decode<TAnswer>(report.Json);
            }
            catch (Exception e) when (e is TimeoutException or JsonException or InvalidOperationException)
            {
                return null;
            }
        };
    }

    /// <summary>Answers a peer. The answer is null for a topic of a later release.</summary>
    public async Task<NodeReport> AnswerAsync(DiagnosticQuery query) => _handlers.TryGetValue(query.Topic, out var handler)
        ? new NodeReport(node.Self.Value, await Task.Run(() => handler(query.Json)).ConfigureAwait(false))
        : NoAnswer();

    public NodeReport NoAnswer() => new(node.Self.Value, "null"u8.ToArray());

    /// <summary>Asks all members, and also returns the names of those without an answer.</summary>
    public static async Task<(List<TAnswer> Answers, List<string> Missing)> AskAllAsync<TQuestion, TAnswer>(
        Ring ring, MemberQuery<TQuestion, TAnswer> query, TQuestion question)
    {
        var answers = await Task.WhenAll(ring.Members.Select(member => query(member, question))).ConfigureAwait(false);
        var missing = ring.Members.Where((_, index) => answers[index] is null).Select(member => member.Name);
        return ([.. answers.OfType<TAnswer>()], [.. missing]);
    }

    private static byte[] Encode<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, typeof(T), MemberJsonContext.Default);

    private static T? Decode<T>(byte[] json) => (T?)JsonSerializer.Deserialize(json, typeof(T), MemberJsonContext.Default);
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ClientsResponse))]
[JsonSerializable(typeof(Delay[]))]
[JsonSerializable(typeof(DelayQuestion))]
[JsonSerializable(typeof(DisconnectAnswer))]
[JsonSerializable(typeof(PrefixQuestion))]
[JsonSerializable(typeof(PrefixSample))]
[JsonSerializable(typeof(SlowLogQuestion))]
[JsonSerializable(typeof(SlowLogResponse))]
[JsonSerializable(typeof(TenantId[]))]
internal sealed partial class MemberJsonContext : JsonSerializerContext;
