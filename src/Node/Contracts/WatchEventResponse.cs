using System.ComponentModel;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

[Description("The data of a server-sent event. A put has the fields of a key in a listing, and a delete has only the key.")]
internal sealed record WatchEventResponse : KeyResponse
{
    [Description("put, delete, reset, caught-up or failure. Equal to the name of the event.")]
    public string Type { get; set; } = "";

    [Description("For a reset: TokenExpired, SlowConsumer or ChangesLost.")]
    public string? Reason { get; set; }

    [Description("For a failure, a stable error code, such as NotReady.")]
    public string? Error { get; set; }

    [Description("For a failure, the cause and the next step.")]
    public string? Message { get; set; }

    public static string TypeOf(WatchEvent item) => item switch
    {
        KeyChanged => "put",
        KeyDeleted => "delete",
        WatchReset => "reset",
        _ => "caught-up",
    };
}
