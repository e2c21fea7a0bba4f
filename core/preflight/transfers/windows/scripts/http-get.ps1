# Send one GET request and write its body to a file. Redirects are reported, not followed.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

# This script may outlive its connection. The next run stops it by removing this file.
$claim = "$($Params.path).$([guid]::NewGuid().ToString('N').Substring(0, 8))"

# Waiting in short steps lets a cancel stop the script.
function Wait-Result([object]$Task) {
    $clock = [Diagnostics.Stopwatch]::StartNew()
    do {
        if ($clock.Elapsed.TotalSeconds -ge $Params.timeout_s) {
            throw "the server sent no data for $($Params.timeout_s) s"
        }
        $isDone = $Task.Wait(200)
        if (-not [IO.File]::Exists($claim)) {
            $result.has_file = $false
            $result.status = 0
            throw 'another run has taken over the download'
        }
    } while (-not $isDone)
    $Task.Result
}

# The script of an earlier run needs a moment to close the file.
function Open-Part {
    foreach ($attempt in 1..50) {
        try {
            return [IO.FileStream]::new([string]$Params.path, 'OpenOrCreate', 'Write', 'Read', 1)
        }
        catch [IO.IOException] {
            if ($attempt -eq 50) {
                throw
            }
            Start-Sleep -Milliseconds 100
        }
    }
}

function Copy-Stream([IO.Stream]$From, [IO.Stream]$To) {
    $buffer = [byte[]]::new(1048576)
    do {
        $count = Wait-Result ($From.ReadAsync($buffer, 0, $buffer.Length))
        $To.Write($buffer, 0, $count)
    } while ($count)
}

# GZipStream stops silently where the data ends, so compare with the size in the last four bytes.
function Expand-Gzip([IO.Stream]$From, [IO.Stream]$To) {
    $trailer = [byte[]]::new(4)
    $From.Position = [Math]::Max([long]0, $From.Length - 4)
    [void]$From.Read($trailer, 0, 4)
    $From.Position = 0
    Copy-Stream ([IO.Compression.GZipStream]::new($From, [IO.Compression.CompressionMode]::Decompress)) $To
    if ($To.Position % 4294967296 -ne [BitConverter]::ToUInt32($trailer, 0)) {
        throw 'its gzip data is incomplete or has several parts: try via: controller'
    }
}

function Get-HeaderLines([object]$Response) {
    if ($Response.Headers.Location) {
        "Location:$($Response.Headers.Location.OriginalString)"
    }
    foreach ($headers in $Response.Headers, $Response.Content.Headers) {
        foreach ($header in $headers.GetEnumerator()) {
            foreach ($value in $header.Value) {
                "$($header.Key):$value"
            }
        }
    }
}

Add-Type -AssemblyName System.Net.Http
# Zero leaves the choice to Windows. Older .NET versions offer TLS 1.2 only on request.
$protocols = [int][Net.ServicePointManager]::SecurityProtocol
if ($protocols) {
    [Net.ServicePointManager]::SecurityProtocol = $protocols -bor 3072
}
$handler = [Net.Http.HttpClientHandler]::new()
$handler.AllowAutoRedirect = $false
$handler.UseCookies = $false
$client = [Net.Http.HttpClient]::new($handler)
$client.Timeout = [Threading.Timeout]::InfiniteTimeSpan
$result = @{ status = 0; headers = @(); has_file = $false; too_large = $false; error = '' }
$response = $null
$file = $null
$packed = $null
try {
    [IO.File]::Create($claim).Close()
    $headers = $client.DefaultRequestHeaders
    foreach ($header in $Params.headers) {
        $parts = $header -split ':', 2
        [void]$headers.TryAddWithoutValidation($parts[0], [string]$parts[1])
    }
    if ($Params.offset) {
        $headers.Add('Range', "bytes=$($Params.offset)-")
    }
    $response = Wait-Result ($client.GetAsync([string]$Params.url, [Net.Http.HttpCompletionOption]::ResponseHeadersRead))
    $result.status = [int]$response.StatusCode
    $result.headers = @(Get-HeaderLines $response)
    $content = $response.Content.Headers
    [long]$start = 0
    if ($result.status -eq 206 -and $Params.offset -eq $content.ContentRange.From) {
        $start = $Params.offset
    }
    if ($start -or $result.status -in 200, 203) {
        $result.has_file = $true
        $end = $start + [long]$content.ContentLength
        if ($null -ne $Params.max_bytes -and $end -gt $Params.max_bytes) {
            $result.too_large = $true
            throw 'it is too large'
        }
        $file = Open-Part
        $file.SetLength($start)
        $file.Position = $start
        $body = Wait-Result ($response.Content.ReadAsStreamAsync())
        $sink = $file
        if ($Params.gzip_layers -and ($result.headers -match '^Content-Encoding:.*gzip')) {
            $packed = [IO.FileStream]::new("$claim-gz", 'Create', 'ReadWrite', 'Read', 1)
            $sink = $packed
        }
        Copy-Stream $body $sink
        if ($sink.Position -lt $end) {
            throw 'the transfer ended early'
        }
        if ($packed -and $packed.Length) {
            for ($layer = $Params.gzip_layers; $layer -gt 1; $layer--) {
                $outer = $packed
                $packed = [IO.FileStream]::new("$claim-gz$layer", 'Create', 'ReadWrite', 'Read', 1, [IO.FileOptions]::DeleteOnClose)
                try {
                    Expand-Gzip $outer $packed
                }
                finally {
                    $outer.Dispose()
                }
            }
            Expand-Gzip $packed $file
        }
    }
}
catch {
    $result.error = $_.Exception.GetBaseException().Message
}
finally {
    foreach ($resource in @($response, $client, $file, $packed)) {
        if ($resource) {
            $resource.Dispose()
        }
    }
    foreach ($temporary in $claim, "$claim-gz") {
        if ([IO.File]::Exists($temporary)) {
            [IO.File]::Delete($temporary)
        }
    }
}
Send-PreflightResult $result
