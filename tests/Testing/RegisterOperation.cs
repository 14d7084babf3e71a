using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>One request for a strong key, as its client saw it.</summary>
/// <param name="request">A get, put or delete.</param>
/// <param name="invoked">When it was first sent.</param>
public sealed class RegisterOperation(ClientRequest request, long invoked)
{
    /// <summary>The request.</summary>
    public ClientRequest Request { get; } = request;

    /// <summary>When it was first sent, in microseconds.</summary>
    public long Invoked { get; } = invoked;

    /// <summary>The value that the key must have for the write to succeed; null if the write does not compare values.</summary>
    public string? ExpectedValue { get; init; }

    /// <summary>How many times it was sent.</summary>
    public int Attempts { get; set; }

    /// <summary>True once the client has stopped waiting for a response.</summary>
    public bool IsOver { get; set; }

    /// <summary>When the response arrived, or <see cref="long.MaxValue"/> if none did.</summary>
    public long Answered { get; private set; } = long.MaxValue;

    /// <summary>The response, or null if the outcome is unknown.</summary>
    public ClientReply? Reply { get; private set; }

    /// <summary>The same writer's next applied write. A write without a response takes effect before that one, or never.</summary>
    public RegisterOperation? Next { get; set; }

    /// <summary>Records the response.</summary>
    public RegisterOperation Told(ClientReply reply, long at)
    {
        (Reply, Answered) = (reply, at);
        return this;
    }

    /// <summary>Formats the operation on one line, with times in milliseconds.</summary>
    /// <param name="text">Formats a message.</param>
    public string Describe(Func<object, string> text) => Reply is null
        ? $"{Invoked / 1000.0,9:0.000}..?         {text(Request)}"
        : $"{Invoked / 1000.0,9:0.000}..{Answered / 1000.0,-9:0.000} {text(Request)} = {text(Reply)}";
}
