using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>
/// Streams records from concatenated JSON objects, arrays, or an envelope: an etcd response, a DynamoDB response or batch write, or
/// a map.
/// </summary>
internal sealed class JsonTextReader
{
    private static readonly JsonReaderOptions Options = new()
    {
        AllowMultipleValues = true,
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    private readonly Stream _stream;
    private readonly string _name;
    private readonly ImportOptions _options;
    private readonly DumpPages _pages;
    private byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private bool _isAtEnd;
    private JsonReaderState _state = new(Options);

    private bool _isInEnvelope;

    /// <summary>True if the envelope is the input of DynamoDB's BatchWriteItem, whose members are tables.</summary>
    private bool _isInBatchWrite;

    private long _line = 1;
    private long _offset;

    public JsonTextReader(Stream stream, string name, ImportOptions options, DumpPages pages) =>
        (_stream, _name, _options, _pages) = (stream, name, options, pages);

    private enum Place
    {
        /// <summary>A bracket or property name that encloses records.</summary>
        Container,

        /// <summary>A member of an envelope that contains no records.</summary>
        Metadata,

        /// <summary>A member of an envelope that indicates further pages, unless it is false or null.</summary>
        Continuation,

        Record,

        /// <summary>Depends on the next token, which has not been buffered yet.</summary>
        Undecided,
    }

    /// <summary>True if the text begins like an etcd response.</summary>
    public static bool IsEnvelope(ReadOnlySpan<byte> text)
    {
        try
        {
            var json = new Utf8JsonReader(text, isFinalBlock: false, new JsonReaderState(Options));
            return json.Read() && json.TokenType == JsonTokenType.StartObject && json.Read() && IsEnvelopeName(ref json);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <exception cref="CliException">The text has a syntax error, so the rest cannot be read.</exception>
    public async IAsyncEnumerable<(long Line, ReadOnlyMemory<byte> Json, ImportPosition End)> ReadAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            while (TryTake(out var line, out var json))
                yield return (line, json, new ImportPosition(_line, _offset));
            if (_isAtEnd)
                yield break;
            await FillAsync(cancellationToken);
        }
    }

    /// <summary>Moves to the next record. Returns false if the record is not completely buffered.</summary>
    private bool TryTake(out long line, out ReadOnlyMemory<byte> json)
    {
        (line, json) = (0, default);
        var reader = new Utf8JsonReader(_buffer.AsSpan(_start, _end - _start), _isAtEnd, _state);
        var (done, state) = (0, _state);
        try
        {
            while (reader.Read())
            {
                var place = PlaceOf(ref reader);
                var isMapEntry = reader.TokenType == JsonTokenType.PropertyName;
                var at = (int)reader.TokenStartIndex;
                if (place == Place.Undecided || (place != Place.Container && !reader.TrySkip()))
                    break;
                (done, state) = ((int)reader.BytesConsumed, reader.CurrentState);
                if (place == Place.Continuation && reader.TokenType is not (JsonTokenType.False or JsonTokenType.Null))
                    _pages.ExpectNextPage(_name);
                if (place != Place.Record)
                    continue;
                line = _line + _buffer.AsSpan(_start, at).Count((byte)'\n');
                json = _buffer.AsMemory(_start + at, done - at);
                if (isMapEntry)
                    json = (byte[])[(byte)'{', .. json.Span, (byte)'}'];
                Advance(done, state);
                return true;
            }
        }
        catch (JsonException exception)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{_name}:{exception.LineNumber + 1} is not valid JSON: "
                + $"{JsonRecord.Reason(exception, _buffer.AsSpan(_start, _end - _start), _state)}.",
                "Nothing after it was imported. Fix the error and import it again.",
                "BadInput");
        }

        Advance(done, state);
        return false;
    }

    private Place PlaceOf(ref Utf8JsonReader json)
    {
        var depth = json.CurrentDepth;
        switch (json.TokenType)
        {
            case JsonTokenType.EndArray or JsonTokenType.EndObject:
                _isInEnvelope &= depth > 0;
                return Place.Container;
            case JsonTokenType.PropertyName:
                return _isInBatchWrite ? Place.Container : PlaceOfMember(ref json);
            case JsonTokenType.StartArray when _options.Dialect == JsonDialect.Map:
                return Place.Record;
            case JsonTokenType.StartArray when depth == 0 || (depth == 1 && _isInEnvelope):
                return Place.Container;
            case JsonTokenType.StartObject when depth == 0:
                return PlaceOfTopLevelObject(json);
            default:
                // Other values are also returned as records, so that they are reported as invalid.
                return _isInEnvelope && json.TokenType == JsonTokenType.Null ? Place.Metadata : Place.Record;
        }
    }

    /// <param name="inside">A copy of the reader, with which to look ahead.</param>
    private Place PlaceOfTopLevelObject(Utf8JsonReader inside)
    {
        if (!inside.Read())
            return Place.Undecided;
        _isInBatchWrite = false;
        _isInEnvelope = _options.Dialect switch
        {
            JsonDialect.Map => true,
            JsonDialect.DynamoDb => IsNamed(ref inside, "Item", "Items", "Count", "ScannedCount", "ConsumedCapacity"),
            _ => !_options.BuildsObjects && IsEnvelopeName(ref inside),
        };
        if (_options.Dialect == JsonDialect.DynamoDb && !_isInEnvelope && inside.TokenType == JsonTokenType.PropertyName)
        {
            if (!inside.Read())
                return Place.Undecided;
            // The attributes of an item are never arrays.
            _isInBatchWrite = inside.TokenType == JsonTokenType.StartArray;
            _isInEnvelope = _isInBatchWrite;
        }

        if (_isInEnvelope)
            _pages.BeginPage();
        return _isInEnvelope ? Place.Container : Place.Record;
    }

    private Place PlaceOfMember(ref Utf8JsonReader json) =>
        _options.Dialect == JsonDialect.Map ? Place.Record
        : IsNamed(ref json, "kvs", "Item", "Items") ? Place.Container
        : IsNamed(ref json, "more", "LastEvaluatedKey", "NextToken") ? Place.Continuation
        : IsNamed(ref json, "header", "count", "Count", "ScannedCount", "ConsumedCapacity", "ResponseMetadata") ? Place.Metadata
        : throw new CliException(
            ExitCode.Failed,
            $"{_name} starts like an etcd or DynamoDB response but has the unknown field {KvJson.Display(json.ValueSpan.ToArray())}.",
            "For ordinary JSON records, use --key NAME without --from.",
            "Ambiguous");

    private static bool IsEnvelopeName(ref Utf8JsonReader json) => IsNamed(ref json, "header", "kvs");

    private static bool IsNamed(ref Utf8JsonReader json, params string[] names) =>
        json.TokenType == JsonTokenType.PropertyName && names.Contains(Encoding.UTF8.GetString(json.ValueSpan));

    private void Advance(int count, JsonReaderState state)
    {
        _line += _buffer.AsSpan(_start, count).Count((byte)'\n');
        _start += count;
        _offset += count;
        _state = state;
    }

    private async Task FillAsync(CancellationToken cancellationToken)
    {
        // Parse a large record again only after it has grown by a quarter, which keeps the total cost linear in its size.
        var held = _end - _start;
        var wanted = held + Math.Max(1, held / 4);
        if (wanted > LineReader.LimitBytes)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{_name}:{_line} starts a record longer than {LineReader.LimitBytes:N0} bytes.",
                "Values are limited to 1 MiB. If the file is one object of keys and values, use --from map.",
                "BadInput");
        }

        var target = wanted > _buffer.Length ? new byte[_buffer.Length * 2] : _buffer;
        Buffer.BlockCopy(_buffer, _start, target, 0, held);
        (_buffer, _start, _end) = (target, 0, held);
        while (_end < wanted && !_isAtEnd)
        {
            var read = await _stream.ReadAsync(_buffer.AsMemory(_end), cancellationToken);
            _end += read;
            _isAtEnd = read == 0;
        }
    }
}
