using System.Net;

namespace AkkaKv.Node;

/// <summary>What <c>CLIENT LIST</c> shows about a connection, apart from the state of its session.</summary>
internal sealed class ClientInfo(int loopIndex, IPEndPoint remote, IPEndPoint local, ClientConnection connection)
{
    public long Id => connection.Id;

    public ClientConnection Connection => connection;

    public int LoopIndex => loopIndex;

    public IPEndPoint Remote => remote;

    public IPEndPoint Local => local;

    /// <summary>A value of <see cref="Environment.TickCount64"/>.</summary>
    public long ConnectedAt { get; } = Environment.TickCount64;

    /// <summary>When the last command started, to within about a second.</summary>
    public long ActiveAt { get; set; } = Environment.TickCount64;

    public string LastCommand { get; set; } = "NULL";

    public string Name { get => connection.Name; set => connection.Name = value; }

    public string LibraryName { get; set; } = "";

    public string LibraryVersion { get; set; } = "";
}
