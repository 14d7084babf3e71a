using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Why a server did not respond. If several servers fail, the highest value decides the advice.</summary>
internal enum ConnectionFault
{
    Other,
    TimedOut,
    NotTls,
    ClosedEarly,
    Certificate,
}

/// <summary>Classifies the failures of connections, and names the next step for each.</summary>
/// <remarks>.NET has no codes for the causes of a failed TLS handshake, so those are recognized by the text of its exceptions.</remarks>
internal static class ConnectionFaults
{
    public static ConnectionFault Of(Exception error)
    {
        var cause = error.GetBaseException();
        if (cause is TimeoutException or SocketException { SocketErrorCode: SocketError.TimedOut })
            return ConnectionFault.TimedOut;
        if (cause is HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded })
            return ConnectionFault.ClosedEarly;
        if (IsAboutCertificate(cause.Message))
            return ConnectionFault.Certificate;
        return cause.Message.Contains("frame size", StringComparison.Ordinal) ? ConnectionFault.NotTls : ConnectionFault.Other;
    }

    public static string NextStepAfter(ConnectionFault fault) => fault switch
    {
        ConnectionFault.Certificate => $"Pass the CA that signed the nodes' certificates with --ca or {Access.AuthoritiesVariable}.",
        ConnectionFault.ClosedEarly =>
            "Use the node's HTTP port, not its Akka port. If the port is correct, the node may require HTTPS: --server https://...",
        ConnectionFault.NotTls => "The node may be using plain HTTP: --server http://...",
        ConnectionFault.TimedOut => $"Check the node and the network, or add other nodes to --server or {ServerSet.EnvironmentVariable}.",
        _ => $"Specify a running node with --server or {ServerSet.EnvironmentVariable}, or start a local cluster with `akkakv dev`.",
    };

    /// <summary>The next step after the .NET client, which some commands use, could not reach the cluster.</summary>
    public static string NextStepAfter(AkkaKvException exception) => IsAboutCertificate(exception.Failure.Message)
        ? NextStepAfter(ConnectionFault.Certificate)
        : "Run `akkakv status` to check the cluster.";

    private static bool IsAboutCertificate(string message) => message.Contains("certificate", StringComparison.Ordinal);
}
