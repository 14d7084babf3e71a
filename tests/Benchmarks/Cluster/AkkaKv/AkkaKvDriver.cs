using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>The client, running outside the cluster. Each instance starts with a different node.</summary>
internal sealed class AkkaKvDriver : IClusterDriver
{
    private readonly AkkaKvClient[] _clients;

    public AkkaKvDriver(AkkaKvServers servers, int clients)
        : this(servers.Contacts, clients, OptionsOf(ClusterAccess.Of(servers), servers.Certificate))
    {
    }

    public AkkaKvDriver(ClusterAccess access, int clients)
        : this([.. access.Nodes.Select(node => node.Contact)], clients, OptionsOf(access, certificate: null))
    {
    }

    private AkkaKvDriver(IReadOnlyList<string> contacts, int clients, AkkaKvClientOptions options) =>
        _clients = [.. Enumerable.Range(0, clients).Select(client => AkkaKvClient.Connect(Rotated(contacts, client), options))];

    public int? Connections => null;

    public static Answer AnswerOf(ClientReply reply) => reply switch
    {
        Written => Answer.Done,
        Found { Versions: [var only] } => new Answer(only.Value, null),
        Found => Answer.Failed("Siblings"),
        _ => Answer.Failed(reply.GetType().Name),
    };

    public async ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w) =>
        AnswerOf(await ClientOf(lane).SendAsync(new Put(key, value) { W = Consistency.Of(w) }).ConfigureAwait(false));

    public async ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r) =>
        AnswerOf(await ClientOf(lane).SendAsync(new Get(key) { R = Consistency.Of(r) }).ConfigureAwait(false));

    public Task<ClientReply> SendAsync(int lane, ClientRequest request) => ClientOf(lane).SendAsync(request);

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
            await client.DisposeAsync();
    }

    public AkkaKvClient ClientOf(int lane) => _clients[lane % _clients.Length];

    private static AkkaKvClientOptions OptionsOf(ClusterAccess access, ClusterCertificate? certificate) =>
        new() { Timeout = IClusterDriver.Timeout, Tls = certificate?.ClientTls, User = access.User, Password = access.Password };

    private static List<string> Rotated(IReadOnlyList<string> contacts, int by) =>
        [.. Enumerable.Range(0, contacts.Count).Select(at => contacts[(at + by) % contacts.Count])];
}
