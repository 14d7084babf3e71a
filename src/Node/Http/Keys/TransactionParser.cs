using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Parses a <see cref="TransactionBody"/> as it arrives, so that only one entry needs to be in memory as JSON. Pure.</summary>
/// <remarks>Entries beyond the limits are measured but not kept, so that the error can state the size of the whole request.</remarks>
internal sealed class TransactionParser
{
    private const string Conditions = "if";
    private const string Operations = "then";
    private const int EntryDepth = 2;

    private readonly ImmutableArray<TransactionCondition>.Builder _conditions = ImmutableArray.CreateBuilder<TransactionCondition>();
    private readonly ImmutableArray<ClientRequest>.Builder _operations = ImmutableArray.CreateBuilder<ClientRequest>();

    /// <summary>The names of the lists so far. The last one is being read.</summary>
    private readonly List<string> _lists = [];
    private JsonReaderState _state;
    private int _conditionCount;
    private int _operationCount;
    private long _valueBytes;
    private long _requestBytes;

    /// <summary>The number of entries in memory.</summary>
    public int HeldEntries => _conditions.Count + _operations.Count;

    /// <summary>Their size, as in <see cref="TransactionLimits.BytesOf(Transact)"/>.</summary>
    public long HeldBytes => Excess is null ? _requestBytes : 0;

    private RequestFailure? Excess => (RequestFailure?)TransactionLimits.ValidateCounts(_conditionCount, _operationCount)
        ?? TransactionLimits.ValidateSize(_valueBytes, _requestBytes);

    /// <summary>Returns the number of bytes consumed. The next call must begin with the rest.</summary>
    /// <exception cref="BadHttpInput">The text is invalid.</exception>
    public int Read(ReadOnlyMemory<byte> text, bool isFinal)
    {
        var reader = new Utf8JsonReader(text.Span, isFinal, _state);
        var consumed = 0;
        try
        {
            while (reader.Read() && TryReadToken(ref reader, text))
            {
                _state = reader.CurrentState;
                consumed = (int)reader.BytesConsumed;
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new BadHttpInput($"The body is not JSON: {e.Message}");
        }

        return consumed;
    }

    /// <summary>Returns the request, after the final <see cref="Read"/>.</summary>
    /// <exception cref="BadHttpInput">It has no operations, or exceeds a limit.</exception>
    public Transact Finish()
    {
        if (!_lists.Contains(Operations)) throw WrongShape();
        if (Excess is { } failure) throw new BadHttpInput(failure);
        return new Transact(_conditions.DrainToImmutable(), _operations.DrainToImmutable());
    }

    private static BadHttpInput WrongShape() => new("The body must be a JSON object with a list 'then', and optionally a list 'if'.");

    /// <summary>Returns false if the token begins an entry that has not arrived completely.</summary>
    private bool TryReadToken(ref Utf8JsonReader reader, ReadOnlyMemory<byte> text)
    {
        switch (reader.CurrentDepth, reader.TokenType)
        {
            case (EntryDepth, _):
                var start = (int)reader.TokenStartIndex;
                if (!reader.TrySkip()) return false;
                AddEntry(text[start..(int)reader.BytesConsumed]);
                return true;
            case (1, JsonTokenType.PropertyName):
                BeginList(reader.GetString()!);
                return true;
            case (1, not (JsonTokenType.StartArray or JsonTokenType.EndArray)):
                throw new BadHttpInput($"'{_lists[^1]}' must be a list.");
            case (0, not (JsonTokenType.StartObject or JsonTokenType.EndObject)):
                throw WrongShape();
            default:
                return true;
        }
    }

    private void BeginList(string name)
    {
        if (name is not (Conditions or Operations)) throw new BadHttpInput("The body must contain only 'if' and 'then'.");
        if (_lists.Contains(name)) throw new JsonException($"Duplicate property '{name}'.");
        _lists.Add(name);
    }

    private void AddEntry(ReadOnlyMemory<byte> text)
    {
        using var entry = JsonDocument.Parse(text, JsonBody.Options);
        if (_lists[^1] == Conditions)
            Add(JsonBody.ReadEntry(entry.RootElement, Conditions, _conditionCount, TransactionReader.ConditionOf));
        else
            Add(JsonBody.ReadEntry(entry.RootElement, Operations, _operationCount, TransactionReader.OperationOf));
        if (Excess is null) return;
        _conditions.Clear();
        _operations.Clear();
    }

    private void Add(TransactionCondition condition)
    {
        _conditions.Add(condition);
        _conditionCount++;
        _requestBytes += TransactionLimits.BytesOf(condition);
    }

    private void Add(ClientRequest operation)
    {
        _operations.Add(operation);
        _operationCount++;
        _requestBytes += MultiRequest.BytesOf(operation);
        _valueBytes += TransactionLimits.ValueBytesOf(operation);
    }
}
