using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The responses that wait for the outbound direction of a lane to open. Not thread-safe.</summary>
/// <remarks>
/// Each direction has its own handshake, so a node that has just started can receive requests before it can respond. If it dropped those
/// responses, the peer would see a healthy lane and wait until the requests time out.
/// </remarks>
/// <param name="limitBytes">Responses beyond this total size are dropped.</param>
internal sealed class HeldResponses(int limitBytes)
{
    /// <summary>The approximate memory that a response uses in addition to its encoded size.</summary>
    private const int OverheadBytes = 128;

    private List<WorkResponse> _responses = [];
    private int _bytes;

    public void Add(WorkResponse response)
    {
        // This message never leaves the node, and has no encoding.
        if (response.Message is DotAssigned) return;
        var bytes = OverheadBytes + MessageBody.Of(response.Message).MaximumBytes;
        if (bytes > limitBytes - _bytes) return;
        _bytes += bytes;
        _responses.Add(response);
    }

    /// <summary>Moves the responses to a lane whose outbox has opened.</summary>
    public void SendTo(LaneProtocol lane)
    {
        foreach (var response in _responses) lane.SendResponse(response);
        Clear();
    }

    public void Clear() => (_responses, _bytes) = ([], 0);
}
